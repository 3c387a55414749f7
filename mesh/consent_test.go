package mesh

import (
	"errors"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state"
	"btrmesh/state/task"
)

// protectAll adds the policy of the quick start.
func (m *member) protectAll() control.PolicyChange {
	m.t.Helper()
	change, err := m.AddPolicy(m.ctx(), control.SetPolicy{
		Name: "everything", All: true, Copies: 1, Set: task.Patch{EverySeconds: new(int64(300))},
	})
	m.check(err)
	time.Sleep(10 * time.Second)
	return change
}

// withStranger runs test where nas-a has paired with nas-b, which has invited nas-c.
func withStranger(t *testing.T, test func(f *cluster, a, b, c *member)) {
	t.Helper()
	withUncheckedCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(b, c)
		time.Sleep(10 * time.Second)
		small(a)
		test(f, a, b, c)
	})
}

func (m *member) wantNoReplica() {
	m.t.Helper()
	replicas, err := m.fake.Replicas(m.ctx())
	if err != nil || len(replicas) > 0 {
		m.t.Errorf("%s holds %d replicas, %v; want none", m.name, len(replicas), err)
	}
}

func (m *member) drain(holder *member, undo bool) {
	m.t.Helper()
	_, err := m.Drain(m.ctx(), control.DrainAppliance{Appliance: holder.name, Undo: undo})
	m.check(err)
	time.Sleep(2 * time.Minute)
}

func TestPolicy_SendsNothingToHolderThatOffersItself(t *testing.T) {
	for name, loseHolder := range map[string]func(a, b, c *member){
		"removed": func(_, b, c *member) { c.remove(b) },
		"drained": func(a, b, _ *member) { a.drain(b, false) },
		"offline": func(_, b, _ *member) { b.halt() },
	} {
		t.Run(name, func(t *testing.T) {
			withStranger(t, func(_ *cluster, a, b, c *member) {
				a.protectAll()
				a.editPolicy(control.SetPolicy{ReplaceAfterSeconds: new(int64(60))})
				c.grant(a)
				a.editPolicy(control.SetPolicy{Copies: 1}) // changes nothing
				a.editPolicy(control.SetPolicy{Enabled: new(false)})
				a.editPolicy(control.SetPolicy{Enabled: new(true)})
				loseHolder(a, b, c)
				time.Sleep(5 * time.Minute)
				c.wantNoReplica()
			})
		})
	}
}

func TestDrain_EarlierDrainDoesNotCountAsReplacement(t *testing.T) {
	withUncheckedCluster(t, 4, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		for _, m := range f.nodes[1:] {
			pairNodes(a, m)
		}
		time.Sleep(10 * time.Second)
		small(a)
		name := a.add("photos", b, 60)
		a.drain(b, false)
		a.wantTasks("photos-nas-c")
		a.drain(b, true)
		_, err := a.EnableTask(a.ctx(), control.TaskRequest{Task: name})
		a.check(err)
		a.drain(b, false)
		a.wantTasks("photos-nas-c photos-nas-d")
	})
}

func TestDrain_WarnsOfANewTaskToTheAppliance(t *testing.T) {
	withUncheckedCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		small(a)
		a.drain(b, false)
		added, err := a.AddTask(a.ctx(), control.AddTask{Share: "photos", To: "nas-b", TaskSettings: control.TaskSettings{EverySeconds: 60}})
		a.check(err)
		if len(added.Warnings) != 1 || !strings.HasSuffix(added.Warnings[0], "sudo btrmesh appliance drain nas-b --undo") {
			f.t.Errorf("warnings: %q", added.Warnings)
		}
	})
}

func TestPolicies_DoNotWaitForReconciliation(t *testing.T) {
	withPolicy(t, func(f *cluster, a *member) {
		a.editPolicy(control.SetPolicy{Copies: 4}) // the shortage makes every reconciliation ask all members
		f.cut(a, f.nodes[3])
		for range 3 {
			go a.services.Policies.Reconcile(a.ctx()) //nolint:errcheck // only its duration matters
		}
		time.Sleep(time.Millisecond)
		start := time.Now()
		_, err := a.Policies(a.ctx(), control.None{})
		a.check(err)
		if took := time.Since(start); took > 4*time.Second {
			f.t.Errorf("the list took %s", took)
		}
	})
}

func TestTrust_EndsShortageAndCanBeWithdrawn(t *testing.T) {
	withStranger(t, func(f *cluster, a, b, c *member) {
		a.protectAll()
		c.grant(a)
		a.drain(b, false)
		a.wantTasks("photos-nas-b")
		c.remove(b)
		time.Sleep(time.Minute)
		a.wantMention("sudo btrmesh appliance trust nas-c")

		would, err := a.Trust(a.ctx(), control.TrustAppliance{Appliance: "nas-c", Dry: control.Dry{DryRun: true}})
		a.check(err)
		time.Sleep(time.Minute)
		c.wantNoReplica()
		if len(would.Placed) != 1 {
			f.t.Errorf("the dry run places %+v", would.Placed)
		}

		a.browse().post("/appliances", url.Values{"do": {"trust"}, "appliance": {"nas-c"}})
		time.Sleep(time.Minute)
		c.wantReplicaOf(a, "photos")

		_, err = a.Trust(a.ctx(), control.TrustAppliance{Appliance: "nas-c", Undo: true})
		a.check(err)
		a.write("photos", map[string]string{"one": "secret"})
		a.editPolicy(control.SetPolicy{Copies: 2})
		a.restart()
		time.Sleep(11 * time.Minute)
		c.wantFile(c.newestPath("photos@nas-a"), "one", "1")
	})
}

func TestAddPolicy_ListsAndAcceptsHoldersThatGrantAPool(t *testing.T) {
	withStranger(t, func(f *cluster, a, b, c *member) {
		c.grant(a)
		would, err := a.AddPolicy(a.ctx(), control.SetPolicy{
			Name: "everything", All: true, Copies: 1, Set: task.Patch{EverySeconds: new(int64(300))}, Dry: control.Dry{DryRun: true},
		})
		a.check(err)
		if want := (control.Fact{Name: "holders", Text: "nas-b, nas-c (newly trusted)"}); !slices.Contains(would.Plan.Facts, want) {
			f.t.Errorf("the dry run says %+v", would.Plan.Facts)
		}
		if a.applianceDetails(c).Trusted {
			f.t.Error("the dry run has trusted nas-c")
		}
		a.protectAll()
		a.drain(b, false)
		c.wantReplicaOf(a, "photos")
	})
}

func TestPolicy_KeepsHoldersOfEarlierRelease(t *testing.T) {
	withStranger(t, func(_ *cluster, a, b, c *member) {
		c.grant(a)
		a.protectAll()
		a.editPolicy(control.SetPolicy{Copies: 2})
		a.halt()
		a.update(func(tx *state.Tx) error {
			return errors.Join(tx.PutPeer(state.Peer{ID: b.identity.ID()}), tx.PutPeer(state.Peer{ID: c.identity.ID()}))
		})
		a.start()
		a.newShare("music", map[string]string{"song": "la"})
		time.Sleep(2 * time.Minute)
		b.wantReplicaOf(a, "music")
		c.wantReplicaOf(a, "music")
	})
}

func TestPolicy_RestoreForAPeerIsNoConsent(t *testing.T) {
	withStranger(t, func(f *cluster, a, _, c *member) {
		a.grant(c)
		c.newShare("music", map[string]string{"song": blob(1, 1<<20)})
		name := c.add("music", a, 3600)
		time.Sleep(time.Minute)
		c.deleteSnapshots()
		a.volume.slow(16 << 10) // the restore outlasts a reconciliation
		c.check(c.restoreFromTask(control.RestoreTask{Task: name, As: "again"}))
		if a.applianceDetails(c).Trusted {
			f.t.Error("nas-a trusts nas-c")
		}
	})
}
