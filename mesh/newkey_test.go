package mesh

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

// loseKey restarts a member with nothing but its pool, as after a new installation.
func (m *member) loseKey() {
	m.t.Helper()
	m.halt()
	m.lost = true
	if err := m.store.Close(); err != nil {
		m.t.Fatal(err)
	}
	var err error
	if m.store, err = state.OpenMemory(); err != nil {
		m.t.Fatal(err)
	}
	if m.identity, err = certs.CreateIdentity(filepath.Join(m.t.TempDir(), keyName)); err != nil {
		m.t.Fatal(err)
	}
	m.start()
}

func TestNewKey_ReusesReplicasAsBase(t *testing.T) {
	withUncheckedCluster(t, 2, func(f *cluster) {
		t := f.t
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newBigShare("photos")
		task := a.add("photos", b, 3600)
		time.Sleep(time.Minute)
		a.wantHistory(task, "1 full ok")

		a.loseKey()
		_, err := b.Ping(b.ctx(), control.ApplianceRequest{Appliance: a.name})
		if !strings.Contains(strings.Join(control.AsError(err).Hints, " "), "appliance remove nas-a --lost") {
			t.Errorf("another key at the address: %v", err)
		}
		if _, err := b.RemoveAppliance(b.ctx(), control.RemoveAppliance{Appliance: a.name, Lost: true}); err != nil {
			t.Fatal(err)
		}
		lost, err := b.ShowAppliance(b.ctx(), control.ApplianceRequest{Appliance: a.name})
		want := "sudo btrmesh task add photos --to nas-b --pool tank --every 1h"
		if err != nil ||
			len(lost.AddTasks) != 1 || !strings.HasPrefix(lost.AddTasks[0], want) {
			t.Errorf("AddTasks = %q, %v", lost.AddTasks, err)
		}
		if _, err := a.AdoptPool(a.ctx(), control.AdoptPool{Pool: "tank"}); err != nil {
			t.Fatal(err)
		}
		a.write("photos", map[string]string{"new": "one"})
		pairNodes(b, a)
		allow(t, b, control.AllowPool{Appliance: a.name})
		again := func() int {
			shown, err := b.ShowAppliance(b.ctx(), control.ApplianceRequest{Appliance: a.name})
			if err != nil {
				t.Error(err)
			}
			return len(shown.AddTasks)
		}
		if n := again(); n != 1 {
			t.Errorf("%d tasks suggested for the replacement, want 1", n)
		}
		b.replace("nas-a", a)
		a.check(a.recoverAll())
		time.Sleep(time.Minute)
		a.wantHistory(task, "1 incremental ok")
		b.wantReplicaOf(a, "photos")
		if n := again(); n != 0 {
			t.Errorf("%d tasks still suggested, want 0", n)
		}
	})
}

// The target loses its key, so the source no longer knows which share each replica belongs to.
func TestNewKey_NewShareDoesNotOverwriteReplica(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		if err := a.fake.RenameShare("photos", "photos-2026"); err != nil {
			t.Fatal(err)
		}
		a.newShare("photos", map[string]string{"new": "one"})
		time.Sleep(2 * time.Minute)
		old := b.committed(a, "photos")

		b.loseKey()
		if _, err := b.AdoptPool(b.ctx(), control.AdoptPool{Pool: "tank"}); err != nil {
			t.Fatal(err)
		}
		if _, err := a.RemoveAppliance(a.ctx(), control.RemoveAppliance{Appliance: b.name, Lost: true}); err != nil {
			t.Fatal(err)
		}
		pairNodes(a, b)
		added := a.addWith(control.AddTask{
			Share: "photos", To: b.name, Pool: "tank",
			TaskSettings: control.TaskSettings{EverySeconds: 60, KeepTarget: "last=1"},
		})
		archive := a.add("photos-2026", b, 60)
		a.churn("photos", 3)
		if own := b.committed(a, "tank:photos"); len(own) != 1 {
			t.Errorf("the replica of the new share has %+v", own)
		}
		if now := b.committed(a, "photos"); len(now) != len(old) || now[0].Snapshot != old[0].Snapshot {
			t.Errorf("the replica of photos-2026 had %+v, and has %+v", old, now)
		}
		if first := a.history(added)[0]; first != "1 full ok" {
			t.Errorf("the new share began with %s", first)
		}
		b.wantReplicaOf(a, "photos-2026")
		a.wantHistory(archive, "1 incremental ok") // an earlier snapshot is the base
	})
}
