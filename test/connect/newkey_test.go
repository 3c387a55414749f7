package connect

import (
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// loseKey restarts a member with nothing but its pool, as after a new installation.
func loseKey(m *meshtest.Member) {
	m.T.Helper()
	m.Halt()
	m.Lost = true
	if err := m.Store.Close(); err != nil {
		m.T.Fatal(err)
	}
	var err error
	if m.Store, err = state.OpenMemory(); err != nil {
		m.T.Fatal(err)
	}
	m.Identity = m.Cluster.NewIdentity()
	m.Start()
}

func TestNewKey_ReusesReplicasAsBase(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		t := f.T
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewBigShare("photos")
		task := a.Add("photos", b, 3600)
		time.Sleep(time.Minute)
		a.WantHistory(task, "1 full ok")

		loseKey(a)
		_, err := b.Ping(b.Ctx(), control.ApplianceRequest{Appliance: a.Name})
		if !strings.Contains(strings.Join(problem.AsError(err).Hints.Strings(), " "), "appliance remove nas-a --lost") {
			t.Errorf("another key at the address: %v", err)
		}
		if _, err := b.RemoveAppliance(b.Ctx(), control.RemoveAppliance{Appliance: a.Name, Lost: true}); err != nil {
			t.Fatal(err)
		}
		lost, err := b.ShowAppliance(b.Ctx(), control.ApplianceRequest{Appliance: a.Name})
		want := "sudo btrmesh task add photos --to nas-b --pool tank --every 1h"
		if err != nil ||
			len(lost.AddTasks) != 1 || !strings.HasPrefix(lost.AddTasks[0].String(), want) {
			t.Errorf("AddTasks = %q, %v", lost.AddTasks, err)
		}
		if _, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "tank"}); err != nil {
			t.Fatal(err)
		}
		a.Write("photos", map[string]string{"new": "one"})
		meshtest.PairNodes(b, a)
		meshtest.Allow(t, b, control.AllowPool{Appliance: a.Name})
		again := func() int {
			shown, err := b.ShowAppliance(b.Ctx(), control.ApplianceRequest{Appliance: a.Name})
			if err != nil {
				t.Error(err)
			}
			return len(shown.AddTasks)
		}
		if n := again(); n != 1 {
			t.Errorf("%d tasks suggested for the replacement, want 1", n)
		}
		b.Replace("nas-a", a)
		a.Check(a.RecoverAll())
		time.Sleep(time.Minute)
		a.WantHistory(task, "1 incremental ok")
		b.WantReplicaOf(a, "photos")
		if n := again(); n != 0 {
			t.Errorf("%d tasks still suggested, want 0", n)
		}
	})
}

// The target loses its key, so the source no longer knows which share each replica belongs to.
//
//test:full
func TestNewKey_NewShareDoesNotOverwriteReplica(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		if err := a.Fake.RenameShare("photos", "photos-2026"); err != nil {
			t.Fatal(err)
		}
		a.NewShare("photos", map[string]string{"new": "one"})
		time.Sleep(2 * time.Minute)
		old := b.Committed(a, "photos")

		loseKey(b)
		if _, err := b.AdoptPool(b.Ctx(), control.AdoptPool{Pool: "tank"}); err != nil {
			t.Fatal(err)
		}
		if _, err := a.RemoveAppliance(a.Ctx(), control.RemoveAppliance{Appliance: b.Name, Lost: true}); err != nil {
			t.Fatal(err)
		}
		meshtest.PairNodes(a, b)
		added := a.AddWith(control.AddTask{
			Share: "photos", To: b.Name, Pool: "tank",
			EverySeconds: 60, KeepTarget: "last=1",
		})
		archive := a.Add("photos-2026", b, 60)
		a.Churn("photos", 3)
		if own := b.Committed(a, "tank:photos"); len(own) != 1 {
			t.Errorf("the replica of the new share has %+v", own)
		}
		if now := b.Committed(a, "photos"); len(now) != len(old) || now[0].Snapshot != old[0].Snapshot {
			t.Errorf("the replica of photos-2026 had %+v, and has %+v", old, now)
		}
		if first := a.RunLog(added)[0]; first != "1 full ok" {
			t.Errorf("the new share began with %s", first)
		}

		// The renamed share continues its history.
		a.Write("photos-2026", map[string]string{"later": "two"})
		a.Trigger(archive, false)
		a.WantLastRun(archive, "incremental", 2)
		want, err := a.Fake.Files("photos-2026")
		a.Check(err)
		b.WantExactly(b.NewestPath("photos@nas-a"), want)
		if now := b.Committed(a, "photos"); len(now) != len(old)+1 {
			t.Errorf("the replica of photos-2026 had %+v, and has %+v", old, now)
		}
	})
}
