package protect

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

const sampleManifest = `[[grant]]
pool = "tank"
appliance = "nas-b"
quota = "1,5 TB"

[[task]]
share = "music"
to = "nas-b:tank"
every = 60
bwlimit = "100 Mbit/s"

[[task]]
share = "photos"
to = "nas-b"
at = "2am"

[[task]]
share = "photos"
local_only = true
every = "hourly"
enabled = false

[[policy]]
name = "everything"
all = true
copies = 1
every = "5 min"
`

func TestApply_IsIdempotentWithOfflineTarget(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.NewShare("music", map[string]string{"song": "la"})
		b.Halt()
		a.WantApplied(control.Apply{TOML: sampleManifest, DryRun: true}, 5)
		a.WantApplied(control.Apply{TOML: sampleManifest}, 5)
		a.WantApplied(control.Apply{TOML: sampleManifest}, 0)
		a.WantApplied(control.Apply{TOML: a.MustExport()}, 0)
		b.Start()
		time.Sleep(time.Minute)
		b.WantReplicaOf(a, "music")
		a.WantTasks("music-nas-b photos-nas-b")
		if a.Shown(task).Schedule != "0 2 * * *" || storedGrant(a, b).QuotaBytes != 15e11 {
			f.T.Error(a.MustExport())
		}
	})
}

func TestApply_ErrorsGiveTheLineAndChangeNothing(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		a.NewShare("music", nil)
		before := a.MustExport()
		for ending, want := range map[string]string{
			"colour = 1":  `line 28: unknown key "colour"`,
			"window = 1":  "line 28: cannot read",
			"copies = 2":  "line 28: invalid TOML: key copies is already defined",
			"\nto = \"a":  "line 29: invalid TOML",
			"[task]":      "line 28: invalid TOML",
			"exclude='['": "line 23: cannot read the pattern",
			"[[task]]\nshare='nothing'\nto='nas-b'\nevery=60": "line 28: ",
			"[[task]]\nshare='music'\nto='nas-b'\nevery=90":   "line 28: this repeats or conflicts with line 6",
		} {
			_, err := a.Apply(a.Ctx(), control.Apply{TOML: sampleManifest + ending})
			if err == nil || !strings.HasPrefix(problem.AsError(err).Msg.String(), want) || a.MustExport() != before {
				f.T.Errorf("%q: got %v, want %s", ending, err, want)
			}
		}
	})
}

// tablesOf splits an exported document into its tables, each as a list of lines.
func tablesOf(document string) (tables [][]string) {
	for table := range strings.SplitSeq(strings.TrimSpace(document), "\n\n") {
		tables = append(tables, strings.Split(table, "\n"))
	}
	return tables
}

func TestExport_OmitsAwayWhenOff(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		const policy = "[[policy]]\nname = 'homes'\nshare = ['home/*']\nto = ['nas-b:tank']\nevery = '1h'\n"
		const task = "[[task]]\nshare = 'photos'\nto = 'nas-b'\n"
		const away = "away = '14d'\n"
		a.WantApplied(control.Apply{TOML: policy}, 1)
		exported := a.MustExport()
		if strings.Contains(exported, "away =") {
			f.T.Errorf("release eca60df would refuse:\n%s", exported)
		}
		a.WantApplied(control.Apply{TOML: policy + away + task + away}, 2)
		a.WantApplied(control.Apply{TOML: policy + task}, 0)
		a.WantApplied(control.Apply{TOML: exported}, 2)
		if got := a.MustExport(); got != exported {
			f.T.Errorf("applying the export gave\n%s\nwant\n%s", got, exported)
		}
	})
}

// Each fixture is the output of "btrmesh export" of the release that it is named after.
//
//test:full
func TestApply_ExportOfRelease(t *testing.T) {
	for _, release := range []string{"eca60df", "829dfe29", "09c29e16", "6018cfc7", "e39943f6"} {
		t.Run(release, func(t *testing.T) { applyExportOf(t, release) })
	}
}

// withIDsOf gives the [[appliance]] tables of a document the IDs that another one has, in order.
func withIDsOf(other, document string) string {
	idLine := regexp.MustCompile(`(?m)^id = .*`)
	ids := idLine.FindAllString(other, -1)
	for i, id := range idLine.FindAllString(document, -1) {
		document = strings.Replace(document, id, ids[i], 1)
	}
	return document
}

func applyExportOf(t *testing.T, release string) {
	t.Helper()
	fixture, err := os.ReadFile("testdata/releases/" + release + ".toml")
	if err != nil {
		t.Fatal(err)
	}
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(b, c)
		time.Sleep(time.Minute)
		for _, share := range []string{"music", "photos", "video"} {
			a.NewShare(share, map[string]string{"file": share})
		}
		if strings.Contains(string(fixture), "usb") {
			a.MustAddVault("usb")
		}
		document := withIDsOf(a.MustExport(), string(fixture))
		released := tablesOf(strings.ReplaceAll(document, "away = 'off'\n", ""))
		// Pairing has given the same trust, and an exception is part of its policy.
		changes := strings.Count(document, "[[") - strings.Count(document, "[[appliance]]") - strings.Count(document, "[[exception]]")
		a.WantApplied(control.Apply{TOML: document}, changes)
		a.WantApplied(control.Apply{TOML: document}, 0)

		exported := tablesOf(a.MustExport())
		for _, want := range released {
			hasAllLines := func(table []string) bool {
				return !slices.ContainsFunc(want, func(line string) bool { return !slices.Contains(table, line) })
			}
			if !slices.ContainsFunc(exported, hasAllLines) {
				a.T.Errorf("lost or changed: %q\nin %q", want, exported)
			}
		}
	})
}

// forgetConfiguration leaves m a member without policies and without decisions about others.
func forgetConfiguration(m *meshtest.Member, others ...*meshtest.Member) {
	m.T.Helper()
	m.Halt()
	m.Update(func(tx *state.Tx) error {
		policies, err := tx.Policies()
		m.Check(err)
		for _, p := range policies {
			m.Check(tx.DeletePolicy(p.Name))
		}
		for _, other := range others {
			peer, _, err := tx.Peer(other.Identity.ID())
			m.Check(err)
			m.Check(tx.PutPeer(state.Peer{ID: peer.ID, Name: peer.Name, LastAddress: peer.LastAddress}))
		}
		return nil
	})
	m.Start()
	time.Sleep(time.Minute)
}

func applyFile(m *meshtest.Member, document string) control.Applied {
	m.T.Helper()
	applied, err := m.Apply(m.Ctx(), control.Apply{TOML: document})
	m.Check(err)
	return applied
}

//test:full
func TestApply_ExportGivesTheSameHolders(t *testing.T) {
	for name, test := range map[string]struct {
		decide func(a, b, c *meshtest.Member)
		want   string
	}{
		"a granter was never accepted": {func(_, _, _ *meshtest.Member) {}, "nas-b"},
		"a holder was accepted":        {func(a, _, c *meshtest.Member) { a.SetTrust(c, true) }, "nas-b nas-c"},
		"trust was withdrawn": {func(a, b, c *meshtest.Member) {
			a.SetTrust(b, false)
			a.SetTrust(c, true)
		}, "nas-c"},
		"a holder was drained": {func(a, b, c *meshtest.Member) {
			a.SetTrust(c, true)
			drain(a, b, false)
		}, "nas-c"},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithStranger(t, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
				a.ProtectAll()
				a.MustEditPolicy(control.SetPolicy{Copies: 2})
				test.decide(a, b, c)
				c.Grant(a)
				document := a.MustExport()
				a.WantApplied(control.Apply{TOML: document}, 0)

				forgetConfiguration(a, b, c)
				a.NewShare("music", map[string]string{"song": "la"})
				applyFile(a, document)
				a.WantApplied(control.Apply{TOML: document}, 0)
				applyFile(a, strings.Replace(document, "every = '5m'", "every = '4m'", 1))
				a.Cluster.Advance(5 * time.Minute)
				for _, holder := range []*meshtest.Member{b, c} {
					holds := len(holder.Committed(a, "music")) > 0
					if holds != strings.Contains(test.want, holder.Name) {
						a.T.Errorf("%s holds music: %t, want it on %s after\n%s", holder.Name, holds, test.want, document)
					}
				}
			})
		})
	}
}

func TestApply_TrustBelongsToTheKey(t *testing.T) {
	meshtest.WithStranger(t, func(_ *meshtest.Cluster, a, _, c *meshtest.Member) {
		c.Grant(a)
		formerKey := certs.ID{1}.String()
		table := func(name string) string {
			return "[[appliance]]\nname = '" + name + "'\nid = '" + formerKey + "'\ntrusted = true\n"
		}
		const policy = "[[policy]]\nname = 'everything'\nall = true\ncopies = 2\nevery = '5m'\n"

		_, err := a.Apply(a.Ctx(), control.Apply{TOML: table("nas-c") + policy})
		meshtest.WantError(a.T, err, problem.CodeUsage, "line 1", "another key")
		applied := applyFile(a, table("nas-gone")+policy)
		if !slices.ContainsFunc(phrase.Strings(applied.Warnings), func(w string) bool { return strings.Contains(w, "nas-gone") }) {
			a.T.Errorf("the warnings are %q", applied.Warnings)
		}
		const byName = "[[appliance]]\nname = 'nas-c'\ntrusted = true\n"
		a.WantApplied(control.Apply{TOML: byName, DryRun: true}, 1)
		a.Cluster.Advance(5 * time.Minute)
		c.WantNoReplica()

		a.WantApplied(control.Apply{TOML: byName}, 1)
		time.Sleep(time.Minute)
		c.WantReplicaOf(a, "photos")
	})
}

func TestApply_NewHolderGetsNothingThatTheFileExcludes(t *testing.T) {
	meshtest.WithStranger(t, func(_ *meshtest.Cluster, a, _, c *meshtest.Member) {
		a.NewShare("private", map[string]string{"secret": "1"})
		a.ProtectAll()
		a.MustEditPolicy(control.SetPolicy{Copies: 2})
		c.Grant(a)
		applyFile(a, "[[appliance]]\nname = 'nas-c'\ntrusted = true\n[[policy]]\nname = 'everything'\nexclude = ['private']\n")
		a.Cluster.Advance(5 * time.Minute)
		c.WantReplicaOf(a, "photos")
		a.View(func(tx *state.Tx) error {
			if _, existed, err := tx.Task("private-nas-c"); existed || err != nil {
				a.T.Errorf("private had a task to nas-c: %v", err)
			}
			return nil
		})
	})
}

//test:full
func TestApply_RecoveredPolicyImpliesNoTrust(t *testing.T) {
	meshtest.WithRecoveredHolder(t, meshtest.ProtectByPolicy, func(c, d *meshtest.Member) {
		document := d.MustExport()
		d.WantApplied(control.Apply{TOML: document}, 0)
		applyFile(d, strings.ReplaceAll(document, "every = '1m'", "every = '2m'"))
		_, err := d.RemovePolicy(d.Ctx(), control.RemovePolicy{Policy: "old"})
		d.Check(err)
		forgetConfiguration(d, c)
		applyFile(d, document)
		c.Cluster.Advance(5 * time.Minute)
		if held := c.Committed(d, "private"); len(held) > 0 {
			d.T.Errorf("nas-c holds %d snapshots of private", len(held))
		}
	})
}
