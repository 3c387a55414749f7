package replicate

import (
	"maps"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// wantRelayedReplica checks that m has a current copy of a's share, relayed through b.
func wantRelayedReplica(m *meshtest.Member, a, b *meshtest.Member, share string) {
	m.T.Helper()
	want, err := a.Fake.Files(share)
	if err != nil {
		m.T.Fatal(err)
	}
	replica, _, err := m.Fake.Find(m.Ctx(), b.ID(), share+"@"+a.Name)
	if err != nil || len(replica.Snapshots) == 0 {
		m.T.Fatalf("%s has no snapshot of %s: %v", m.Name, share, err)
	}
	newest := replica.Snapshots[len(replica.Snapshots)-1]
	have, err := m.Fake.Files(replica.Path + "/" + newest.Dir + "/data")
	if err != nil || !maps.Equal(have, want) {
		m.T.Errorf("%s has %q, %s has %q, %v", m.Name, have, a.Name, want, err)
	}
	if theirs := b.Committed(a, share); newest.Snapshot != theirs[len(theirs)-1].Snapshot {
		m.T.Errorf("%s knows the snapshot by another UUID than %s", m.Name, b.Name)
	}
}

//test:full
func TestRelay_ForwardsReplica(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(b, c)
		a.NewShare("photos", map[string]string{"one": "1", "two": "2"})
		a.Add("photos", b, 60)
		time.Sleep(5 * time.Second)
		second := b.Add("photos@nas-a", c, 60)
		time.Sleep(5 * time.Second)
		wantRelayedReplica(c, a, b, "photos")
		for range 4 {
			a.Write("photos", map[string]string{"two": time.Now().String()})
			time.Sleep(2 * time.Minute)
			wantRelayedReplica(c, a, b, "photos")
			b.Restart()
		}
		time.Sleep(5 * time.Minute) // nothing is new
		b.WantHistory(second, "1 full ok", "2 incremental ok", "3 incremental ok", "4 incremental ok", "5 incremental ok")
		b.WantState(second, control.StateOK, "")
		if sent := a.Fake.Calls(btrfstest.OpSend); sent != 5 {
			t.Errorf("nas-a sent %d times", sent)
		}
	})
}

// The original source is offline, but the relay is up to date with the replica that it forwards.
//
//test:full
func TestRelay_LagIsRelativeToReplica(t *testing.T) {
	meshtest.WithCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(b, c)
		a.NewShare("photos", map[string]string{"one": "1"})
		a.Add("photos", b, 60)
		time.Sleep(5 * time.Second)
		a.Halt()
		time.Sleep(time.Hour)
		task := b.Add("photos@nas-a", c, 1200)
		time.Sleep(time.Minute)
		b.WantState(task, control.StateOK, "")
		if there, err := c.Replicas(c.Ctx(), control.Where{}); err != nil || len(there) != 1 ||
			there[0].Health.Reason != copystate.ReasonSourceOffline || *there[0].LagSeconds > 120 {
			f.T.Errorf("nas-c has %+v, %v", there, err)
		}
	})
}

// A removed source sends no more snapshots, so its replica needs no attention.
//
//test:full
func TestReplica_NotLateAfterSourceRemoval(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		time.Sleep(5 * time.Second)
		a.Halt()
		time.Sleep(time.Hour)
		want := func(state control.State) {
			all, err := b.Replicas(b.Ctx(), control.Where{})
			if err != nil || len(all) != 1 || all[0].State != state || !strings.Contains(all[0].Reason.String(), "nas-a") {
				f.T.Errorf("%+v, %v; want it %s", all, err, state)
			}
		}
		want(control.StateLate)
		if _, err := b.RemoveAppliance(b.Ctx(), control.RemoveAppliance{Appliance: "nas-a"}); err != nil {
			f.T.Error(err)
		}
		want(control.StateDisabled)
		b.Restart() // the state must not become "waiting"
		want(control.StateDisabled)
	})
}

//test:full
func TestRelay_FullRunReplacesCopyThatWasMadeWritable(t *testing.T) {
	meshtest.WithRelay(t, func(f *meshtest.Cluster, a, b, c, _ *meshtest.Member) {
		const replica = "photos@nas-a@nas-b"
		c.Check(c.Fake.MakeWritable(strings.TrimPrefix(c.NewestPath(replica), "/fake/tank/")))
		f.Advance(20 * time.Minute)
		relay := b.Overview().Send[0]
		b.WantFirstHint("sudo btrmesh task run " + relay.Name + " --full")
		b.Trigger(relay.Name, true)
		f.Advance(5 * time.Minute)
		if got := b.Shown(relay.Name); got.State != control.StateOK {
			f.T.Errorf("the relay is %s: %s", got.State, got.Reason)
		}
		_, err := c.TryRestore(control.RestoreShare{Share: replica, As: "copy"})
		c.Check(err)
		c.WantFile("copy", "one", "1")

		a.Write("photos", map[string]string{"one": "later"})
		f.Advance(5 * time.Minute)
		c.WantFile(c.NewestPath(replica), "one", "later")
	})
}

func TestRelay_FromASecondPoolWorksBesideADirectTask(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		a.Halt()
		a.USB = f.NewDisk("usb")
		a.Start()
		meshtest.PairNodes(a, b)
		meshtest.SmallShare(a)
		a.AddWith(control.AddTask{Share: "photos", To: a.Name, Pool: "usb", EverySeconds: 60})
		a.Add("photos", b, 60)
		a.WantSynced()
		a.Add("photos@nas-a", b, 60)
		a.Write("photos", map[string]string{"new": "work"})
		f.Advance(5 * time.Minute)
		b.WantFile(b.NewestPath("photos@nas-a"), "new", "work")
		b.WantFile(b.NewestPath("photos@nas-a@nas-a"), "new", "work")
		a.WantQuiet()
	})
}
