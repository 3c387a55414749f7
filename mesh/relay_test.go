package mesh

import (
	"maps"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// wantRelayedReplica checks that m has a current copy of a's share, relayed through b.
func (m *member) wantRelayedReplica(a, b *member, share string) {
	m.t.Helper()
	want, err := a.fake.Files(share)
	if err != nil {
		m.t.Fatal(err)
	}
	replica, _, err := m.fake.Find(m.ctx(), b.id(), share+"@"+a.name)
	if err != nil || len(replica.Snapshots) == 0 {
		m.t.Fatalf("%s has no snapshot of %s: %v", m.name, share, err)
	}
	newest := replica.Snapshots[len(replica.Snapshots)-1]
	have, err := m.fake.Files(replica.Path + "/" + newest.Dir + "/data")
	if err != nil || !maps.Equal(have, want) {
		m.t.Errorf("%s has %q, %s has %q, %v", m.name, have, a.name, want, err)
	}
	if theirs := b.committed(a, share); newest.Snapshot != theirs[len(theirs)-1].Snapshot {
		m.t.Errorf("%s knows the snapshot by another UUID than %s", m.name, b.name)
	}
}

func TestRelay_ForwardsReplica(t *testing.T) {
	skipIfRace(t)
	withCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(b, c)
		a.newShare("photos", map[string]string{"one": "1", "two": "2"})
		a.add("photos", b, 60)
		time.Sleep(5 * time.Second)
		second := b.add("photos@nas-a", c, 60)
		time.Sleep(5 * time.Second)
		c.wantRelayedReplica(a, b, "photos")
		for range 4 {
			a.write("photos", map[string]string{"two": time.Now().String()})
			time.Sleep(2 * time.Minute)
			c.wantRelayedReplica(a, b, "photos")
			b.restart()
		}
		time.Sleep(5 * time.Minute) // nothing is new
		b.wantHistory(second, "1 full ok", "2 incremental ok", "3 incremental ok", "4 incremental ok", "5 incremental ok")
		b.wantState(second, control.StateOK, "")
		if sent := a.fake.Calls(btrfstest.OpSend); sent != 5 {
			t.Errorf("nas-a sent %d times", sent)
		}
	})
}

// The original source is offline, but the relay is up to date with the replica that it forwards.
func TestRelay_LagIsRelativeToReplica(t *testing.T) {
	withCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(b, c)
		a.newShare("photos", map[string]string{"one": "1"})
		a.add("photos", b, 60)
		time.Sleep(5 * time.Second)
		a.halt()
		time.Sleep(time.Hour)
		task := b.add("photos@nas-a", c, 1200)
		time.Sleep(time.Minute)
		b.wantState(task, control.StateOK, "")
		if there, err := c.Replicas(c.ctx(), control.Where{}); err != nil || len(there) != 1 ||
			there[0].State != control.StateOK {
			f.t.Errorf("nas-c has %+v, %v", there, err)
		}
	})
}

// A removed source sends no more snapshots, so its replica needs no attention.
func TestReplica_NotLateAfterSourceRemoval(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, _ string) {
		time.Sleep(5 * time.Second)
		a.halt()
		time.Sleep(time.Hour)
		want := func(state control.State) {
			all, err := b.Replicas(b.ctx(), control.Where{})
			if err != nil || len(all) != 1 || all[0].State != state || !strings.Contains(all[0].Reason, "nas-a") {
				f.t.Errorf("%+v, %v; want it %s", all, err, state)
			}
		}
		want(control.StateLate)
		if _, err := b.RemoveAppliance(b.ctx(), control.RemoveAppliance{Appliance: "nas-a"}); err != nil {
			f.t.Error(err)
		}
		want(control.StateDisabled)
		b.restart() // the state must not become "waiting"
		want(control.StateDisabled)
	})
}
