package protect

import (
	"errors"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

func drain(m *meshtest.Member, holder *meshtest.Member, undo bool) {
	m.T.Helper()
	_, err := m.Drain(m.Ctx(), control.DrainAppliance{Appliance: holder.Name, Undo: undo})
	m.Check(err)
	time.Sleep(2 * time.Minute)
}

//test:full
func TestPolicy_SendsNothingToHolderThatOffersItself(t *testing.T) {
	for name, loseHolder := range map[string]func(a, b, c *meshtest.Member){
		"removed": func(_, b, c *meshtest.Member) { c.Remove(b) },
		"drained": func(a, b, _ *meshtest.Member) { drain(a, b, false) },
		"offline": func(_, b, _ *meshtest.Member) { b.Halt() },
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithStranger(t, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
				a.ProtectAll()
				a.MustEditPolicy(control.SetPolicy{ReplaceAfterSeconds: new(int64(60))})
				c.Grant(a)
				a.MustEditPolicy(control.SetPolicy{Copies: 1}) // changes nothing
				a.MustEditPolicy(control.SetPolicy{Enabled: new(false)})
				a.MustEditPolicy(control.SetPolicy{Enabled: new(true)})
				loseHolder(a, b, c)
				a.Cluster.Advance(5 * time.Minute)
				c.WantNoReplica()
			})
		})
	}
}

//test:full
func TestDrain_EarlierDrainDoesNotCountAsReplacement(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 4, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		for _, m := range f.Nodes[1:] {
			meshtest.PairNodes(a, m)
		}
		time.Sleep(10 * time.Second)
		meshtest.SmallShare(a)
		name := a.Add("photos", b, 60)
		drain(a, b, false)
		a.WantTasks("photos-nas-c")
		drain(a, b, true)
		_, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: name})
		a.Check(err)
		drain(a, b, false)
		a.WantTasks("photos-nas-c photos-nas-d")
	})
}

func TestDrain_WarnsOfANewTaskToTheAppliance(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		meshtest.SmallShare(a)
		drain(a, b, false)
		added, err := a.AddTask(a.Ctx(), control.AddTask{Share: "photos", To: "nas-b", EverySeconds: 60})
		a.Check(err)
		if len(added.Warnings) != 1 || !strings.HasSuffix(added.Warnings[0].String(), "sudo btrmesh appliance drain nas-b --undo") {
			f.T.Errorf("warnings: %q", added.Warnings)
		}
	})
}

func TestPolicies_DoNotWaitForReconciliation(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.MustEditPolicy(control.SetPolicy{Copies: 4}) // the shortage makes every reconciliation ask all members
		f.Cut(a, f.Nodes[3])
		for range 3 {
			go a.Daemon.Services.Policies.Reconcile(a.Ctx()) //nolint:errcheck // only its duration matters
		}
		time.Sleep(time.Millisecond)
		start := time.Now()
		_, err := a.Policies(a.Ctx(), control.None{})
		a.Check(err)
		if took := time.Since(start); took > 4*time.Second {
			f.T.Errorf("the list took %s", took)
		}
	})
}

//test:full
func TestTrust_EndsShortageAndCanBeWithdrawn(t *testing.T) {
	meshtest.WithStranger(t, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		a.ProtectAll()
		c.Grant(a)
		drain(a, b, false)
		a.WantTasks("photos-nas-b")
		c.Remove(b)
		time.Sleep(time.Minute)
		a.WantMention("sudo btrmesh appliance trust nas-c")

		would, err := a.Trust(a.Ctx(), control.TrustAppliance{Appliance: "nas-c", DryRun: true})
		a.Check(err)
		time.Sleep(time.Minute)
		c.WantNoReplica()
		if len(would.Placed) != 1 {
			f.T.Errorf("the dry run places %+v", would.Placed)
		}

		a.Browse().Post("/appliances", url.Values{"do": {"trust"}, "appliance": {"nas-c"}})
		time.Sleep(time.Minute)
		c.WantReplicaOf(a, "photos")

		_, err = a.Trust(a.Ctx(), control.TrustAppliance{Appliance: "nas-c", Undo: true})
		a.Check(err)
		a.Write("photos", map[string]string{"one": "secret"})
		a.MustEditPolicy(control.SetPolicy{Copies: 2})
		a.Restart()
		f.Advance(11 * time.Minute)
		c.WantFile(c.NewestPath("photos@nas-a"), "one", "1")
	})
}

//test:race
func TestAddPolicy_GrantGivesNoTrust(t *testing.T) {
	meshtest.WithStranger(t, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		c.Grant(a)
		would, err := a.AddPolicy(a.Ctx(), control.SetPolicy{
			Name: "everything", All: true, Copies: 1, Set: task.Patch{EverySeconds: new(int64(300))}, DryRun: true,
		})
		a.Check(err)
		if want := (control.Fact{Name: "trusted", Text: "nas-b"}); !slices.Contains(would.Plan.Facts, want) {
			f.T.Errorf("the dry run says %+v", would.Plan.Facts)
		}
		a.ProtectAll()
		a.MustProtect(control.SetPolicy{Copies: 2})
		a.WantApplied(control.Apply{TOML: "[[policy]]\nname = 'more'\nall = true\ncopies = 3\nevery = '1h'\n"}, 1)
		drain(a, b, false)
		if a.ApplianceDetails(c).Trusted {
			f.T.Error("nas-a trusts nas-c")
		}
		c.WantNoReplica()
	})
}

func TestPolicy_KeepsHoldersOfEarlierRelease(t *testing.T) {
	meshtest.WithStranger(t, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
		c.Grant(a)
		a.SetTrust(c, true)
		a.ProtectAll()
		a.MustEditPolicy(control.SetPolicy{Copies: 2})
		a.Halt()
		a.Update(func(tx *state.Tx) error {
			return errors.Join(tx.PutPeer(state.Peer{ID: b.Identity.ID()}), tx.PutPeer(state.Peer{ID: c.Identity.ID()}))
		})
		a.Start()
		a.NewShare("music", map[string]string{"song": "la"})
		time.Sleep(2 * time.Minute)
		b.WantReplicaOf(a, "music")
		c.WantReplicaOf(a, "music")
	})
}

func TestPolicy_RestoreForAPeerIsNoConsent(t *testing.T) {
	meshtest.WithStranger(t, func(f *meshtest.Cluster, a, _, c *meshtest.Member) {
		a.Grant(c)
		c.NewShare("music", map[string]string{"song": meshtest.Blob(1, 1<<20)})
		name := c.Add("music", a, 3600)
		time.Sleep(time.Minute)
		c.MustDeleteSnapshots()
		a.Volume.Slow(16 << 10) // the restore outlasts a reconciliation
		c.Check(c.RestoreAs(control.RestoreShare{Share: name, As: "again"}))
		if a.ApplianceDetails(c).Trusted {
			f.T.Error("nas-a trusts nas-c")
		}
	})
}
