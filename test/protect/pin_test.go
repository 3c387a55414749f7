package protect

import (
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/test/support/meshtest"
)

func TestPin_StopsEveryDeletion(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Set(task, `{"keep_source":1,"keep_target":"1"}`)
		name := a.Pin("photos", 0)
		b.Pin("photos@nas-a", 0)
		a.EditEachMinute(1, 3)
		a.WantKeptBy("photos", "nas-a: last; nas-b: base, last | nas-a: pinned; nas-b: pinned")

		meshtest.DisableTask(a, task)
		_, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: task, Release: true})
		meshtest.WantCode(f.T, err, problem.CodeSnapshotProtected)
		_, err = b.DeleteReplica(b.Ctx(), control.DeleteReplica{Replica: "photos@nas-a"})
		meshtest.WantCode(f.T, err, problem.CodeSnapshotProtected)
		_, err = a.DeleteSnapshots(a.Ctx(), control.DeleteSnapshots{Share: "photos", Snapshot: name})
		meshtest.WantCode(f.T, err, problem.CodeSnapshotProtected)

		_, err = a.UnpinSnapshot(a.Ctx(), control.UnpinSnapshot{Share: "photos", Snapshot: name})
		a.Check(err)
		_, err = a.DeleteSnapshots(a.Ctx(), control.DeleteSnapshots{Share: "photos", Snapshot: name})
		a.Check(err)
		_, err = a.UnpinSnapshot(a.Ctx(), control.UnpinSnapshot{Share: "photos", Snapshot: name})
		meshtest.WantCode(f.T, err, problem.CodeSnapshotNotFound)
		a.WantKeptBy("photos", "nas-a: last; nas-b: base, last | nas-b: pinned")
	})
}

func TestPin_Expires(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Set(task, `{"keep_target":"1"}`)
		b.Pin("photos@nas-a", 150)
		a.EditEachMinute(1, 2)
		b.WantVersions(a, "- 2")
		a.EditEachMinute(3, 3)
		b.WantVersions(a, "3")
	})
}

func TestRetention_KeepsSnapshotsBeingReadOrOfUnknownProtection(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Set(task, `{"keep_target":"1"}`)
		release := b.Daemon.Services.Catalog.InUse.Acquire(b.Committed(a, "photos")[0].UUID)
		a.EditEachMinute(1, 2)
		release()
		b.Check(b.Fake.WriteMeta("pins.json", []byte("{")))
		a.EditEachMinute(3, 3)
		b.WantVersions(a, "- 2 3")
	})
}

func TestRetention_KeepsOldestWhileSlotsAreUnused(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Set(task, `{"keep_target":"last=2,yearly=2"}`)
		a.EditEachMinute(1, 4)
		b.WantKeptBy("photos@nas-a", "nas-b: base, last, yearly | nas-b: last | nas-b: oldest")
	})
}

//test:race
func TestEditTask_CountsSnapshotsToDelete(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.EditEachMinute(1, 5)
		req := control.EditTask{Task: task, Set: []byte(`{"keep_source":1,"keep_target":"1"}`), DryRun: true}
		if got := say.Pruning(*a.Edit(req).History.Pruning()); !strings.Contains(got, "1 snapshot on the source and 5 snapshots on the target") {
			f.T.Error(got)
		}
		listed := a.Edit(req).History.Pruning().Snapshots
		onTarget := seq.Filter(listed, func(s control.PrunedSnapshot) bool { return s.Place == "nas-b:tank" })
		if len(listed) != 6 || len(onTarget) != 5 || onTarget[0].Share != "photos" || !onTarget[0].TakenAt.Before(onTarget[4].TakenAt) {
			f.T.Errorf("listed %+v", listed)
		}
		b.Halt()
		if got := say.Pruning(*a.Edit(req).History.Pruning()); !strings.Contains(got, "unknown number") {
			f.T.Error(got)
		}
		b.Start()
		meshtest.WantKept(a, b, 2, 6)
	})
}

func TestDeleteSnapshots_BeforeKeepsProtectedOnes(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		a.EditEachMinute(1, 1)
		b.Pin("photos@nas-a", 0)
		a.EditEachMinute(2, 4)
		req := control.DeleteSnapshots{Share: "photos@nas-a", Before: "1 minute ago", DryRun: true}
		for _, want := range []string{"- 1 2 3 4", "1 3 4"} {
			_, err := b.DeleteSnapshots(b.Ctx(), req)
			b.Check(err)
			b.WantVersions(a, want)
			req.DryRun = false
		}
		for _, m := range []*meshtest.Member{a, b} {
			_, err := m.DeleteSnapshots(m.Ctx(), control.DeleteSnapshots{Share: "photos", Snapshot: "latest"})
			meshtest.WantCode(f.T, err, problem.CodeSnapshotProtected)
		}
	})
}

func TestCreateSnapshot_IsSentAsTaken(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(_ *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		a.Write("photos", map[string]string{"diary": "1"})
		_, err := a.CreateSnapshot(a.Ctx(), control.CreateSnapshot{Share: "photos"})
		a.Check(err)
		a.EditEachMinute(2, 2)
		b.WantVersions(a, "- 1 2")
	})
}
