package mesh

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

func (m *member) setTrust(holder *member, trusted bool) {
	m.t.Helper()
	_, err := m.Trust(m.ctx(), control.TrustAppliance{Appliance: holder.name, Undo: !trusted})
	m.check(err)
}

// forgetConfiguration leaves m a member without policies and without decisions about others.
func (m *member) forgetConfiguration(others ...*member) {
	m.t.Helper()
	m.halt()
	m.update(func(tx *state.Tx) error {
		policies, err := tx.Policies()
		m.check(err)
		for _, p := range policies {
			m.check(tx.DeletePolicy(p.Name))
		}
		for _, other := range others {
			peer, _, err := tx.Peer(other.identity.ID())
			m.check(err)
			m.check(tx.PutPeer(state.Peer{ID: peer.ID, Name: peer.Name, LastAddress: peer.LastAddress}))
		}
		return nil
	})
	m.start()
	time.Sleep(time.Minute)
}

func (m *member) applyFile(document string) control.Applied {
	m.t.Helper()
	applied, err := m.Apply(m.ctx(), control.Apply{TOML: document})
	m.check(err)
	return applied
}

func TestApply_ExportGivesTheSameHolders(t *testing.T) {
	for name, test := range map[string]struct {
		decide func(a, b, c *member)
		want   string
	}{
		"a granter was never accepted": {func(_, _, _ *member) {}, "nas-b"},
		"a holder was accepted":        {func(a, _, c *member) { a.setTrust(c, true) }, "nas-b nas-c"},
		"trust was withdrawn": {func(a, b, c *member) {
			a.setTrust(b, false)
			a.setTrust(c, true)
		}, "nas-c"},
		"a holder was drained": {func(a, b, c *member) {
			a.setTrust(c, true)
			a.drain(b, false)
		}, "nas-c"},
	} {
		t.Run(name, func(t *testing.T) {
			withStranger(t, func(_ *cluster, a, b, c *member) {
				a.protectAll()
				a.editPolicy(control.SetPolicy{Copies: 2})
				test.decide(a, b, c)
				c.grant(a)
				document := a.export()
				a.wantApplied(control.Apply{TOML: document}, 0)

				a.forgetConfiguration(b, c)
				a.newShare("music", map[string]string{"song": "la"})
				a.applyFile(document)
				a.wantApplied(control.Apply{TOML: document}, 0)
				a.applyFile(strings.Replace(document, "every = '5m'", "every = '4m'", 1))
				time.Sleep(5 * time.Minute)
				for _, holder := range []*member{b, c} {
					holds := len(holder.committed(a, "music")) > 0
					if holds != strings.Contains(test.want, holder.name) {
						a.t.Errorf("%s holds music: %t, want it on %s after\n%s", holder.name, holds, test.want, document)
					}
				}
			})
		})
	}
}

func TestApply_TrustBelongsToTheKey(t *testing.T) {
	withStranger(t, func(_ *cluster, a, _, c *member) {
		c.grant(a)
		formerKey := certs.ID{1}.String()
		table := func(name string) string {
			return "[[appliance]]\nname = '" + name + "'\nid = '" + formerKey + "'\ntrusted = true\n"
		}
		const policy = "[[policy]]\nname = 'everything'\nall = true\ncopies = 2\nevery = '5m'\n"

		_, err := a.Apply(a.ctx(), control.Apply{TOML: table("nas-c") + policy})
		wantError(a.t, err, control.CodeUsage, "line 1", "another key")
		applied := a.applyFile(table("nas-gone") + policy)
		if !slices.ContainsFunc(applied.Warnings, func(w string) bool { return strings.Contains(w, "nas-gone") }) {
			a.t.Errorf("the warnings are %q", applied.Warnings)
		}
		const byName = "[[appliance]]\nname = 'nas-c'\ntrusted = true\n"
		a.wantApplied(control.Apply{TOML: byName, Dry: control.Dry{DryRun: true}}, 1)
		time.Sleep(5 * time.Minute)
		c.wantNoReplica()

		a.wantApplied(control.Apply{TOML: byName}, 1)
		time.Sleep(time.Minute)
		c.wantReplicaOf(a, "photos")
	})
}

func TestApply_NewHolderGetsNothingThatTheFileExcludes(t *testing.T) {
	withStranger(t, func(_ *cluster, a, _, c *member) {
		a.newShare("private", map[string]string{"secret": "1"})
		a.protectAll()
		a.editPolicy(control.SetPolicy{Copies: 2})
		c.grant(a)
		a.applyFile("[[appliance]]\nname = 'nas-c'\ntrusted = true\n[[policy]]\nname = 'everything'\nexclude = ['private']\n")
		time.Sleep(5 * time.Minute)
		c.wantReplicaOf(a, "photos")
		a.view(func(tx *state.Tx) error {
			if _, existed, err := tx.Task("private-nas-c"); existed || err != nil {
				a.t.Errorf("private had a task to nas-c: %v", err)
			}
			return nil
		})
	})
}

func TestApply_RecoveredPolicyImpliesNoTrust(t *testing.T) {
	withRecoveredHolder(t, protectByPolicy, func(c, d *member) {
		document := d.export()
		d.wantApplied(control.Apply{TOML: document}, 0)
		d.applyFile(strings.ReplaceAll(document, "every = '1m'", "every = '2m'"))
		_, err := d.RemovePolicy(d.ctx(), control.RemovePolicy{Policy: "old"})
		d.check(err)
		d.forgetConfiguration(c)
		d.applyFile(document)
		time.Sleep(5 * time.Minute)
		if held := c.committed(d, "private"); len(held) > 0 {
			d.t.Errorf("nas-c holds %d snapshots of private", len(held))
		}
	})
}
