package mesh

import (
	"strings"
	"testing"

	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

// keptBy summarises the snapshot list of a share or replica.
func (m *member) keptBy(share string) string {
	m.t.Helper()
	list, err := m.Snapshots(m.ctx(), control.ListSnapshots{Share: share})
	m.check(err)
	var lines []string
	for _, snap := range list {
		var copies []string
		for _, c := range snap.Copies {
			copies = append(copies, c.Appliance+": "+strings.Join(c.KeptBy, ", "))
		}
		lines = append(lines, strings.Join(copies, "; "))
	}
	return strings.Join(lines, " | ")
}

func (m *member) wantKeptBy(share, want string) {
	m.t.Helper()
	if got := m.keptBy(share); got != want {
		m.t.Errorf("snapshots of %s:\n got %s\nwant %s", share, got, want)
	}
}

func (m *member) pin(share string, seconds int64) string {
	m.t.Helper()
	pinned, err := m.PinSnapshot(m.ctx(), control.PinSnapshot{Share: share, Snapshot: "latest", PinTerms: control.PinTerms{ForSeconds: seconds}})
	m.check(err)
	return pinned.Snapshots[0]
}

func TestPin_StopsEveryDeletion(t *testing.T) {
	pairWithTask(t, 60, func(f *cluster, a, b *member, task string) {
		a.set(task, `{"keep_source":1,"keep_target":"1"}`)
		name := a.pin("photos", 0)
		b.pin("photos@nas-a", 0)
		a.editEachMinute(1, 3)
		a.wantKeptBy("photos", "nas-a: last; nas-b: base, last | nas-a: pinned; nas-b: pinned")

		stop(a, task)
		_, err := a.DisableTask(a.ctx(), control.DisableTask{Task: task, Release: true})
		wantCode(f.t, err, control.CodeSnapshotProtected)
		_, err = b.DeleteReplica(b.ctx(), control.DeleteReplica{Replica: "photos@nas-a"})
		wantCode(f.t, err, control.CodeSnapshotProtected)
		_, err = a.DeleteSnapshots(a.ctx(), control.DeleteSnapshots{Share: "photos", Snapshot: name})
		wantCode(f.t, err, control.CodeSnapshotProtected)

		_, err = a.UnpinSnapshot(a.ctx(), control.UnpinSnapshot{Share: "photos", Snapshot: name})
		a.check(err)
		_, err = a.DeleteSnapshots(a.ctx(), control.DeleteSnapshots{Share: "photos", Snapshot: name})
		a.check(err)
		_, err = a.UnpinSnapshot(a.ctx(), control.UnpinSnapshot{Share: "photos", Snapshot: name})
		wantCode(f.t, err, control.CodeSnapshotNotFound)
		a.wantKeptBy("photos", "nas-a: last; nas-b: base, last | nas-b: pinned")
	})
}

func TestPin_Expires(t *testing.T) {
	pairWithTask(t, 60, func(_ *cluster, a, b *member, task string) {
		a.set(task, `{"keep_target":"1"}`)
		b.pin("photos@nas-a", 150)
		a.editEachMinute(1, 2)
		b.wantVersions(a, "- 2")
		a.editEachMinute(3, 3)
		b.wantVersions(a, "3")
	})
}

func TestRetention_KeepsSnapshotsBeingReadOrOfUnknownProtection(t *testing.T) {
	pairWithTask(t, 60, func(_ *cluster, a, b *member, task string) {
		a.set(task, `{"keep_target":"1"}`)
		release := b.services.Catalog.InUse.Acquire(b.committed(a, "photos")[0].UUID)
		a.editEachMinute(1, 2)
		release()
		b.check(b.fake.WriteMeta("pins.json", []byte("{")))
		a.editEachMinute(3, 3)
		b.wantVersions(a, "- 2 3")
	})
}

func TestRetention_KeepsOldestWhileSlotsAreUnused(t *testing.T) {
	pairWithTask(t, 60, func(_ *cluster, a, b *member, task string) {
		a.set(task, `{"keep_target":"last=2,yearly=2"}`)
		a.editEachMinute(1, 4)
		b.wantKeptBy("photos@nas-a", "nas-b: base, last, yearly | nas-b: last | nas-b: oldest")
	})
}

func TestEditTask_CountsSnapshotsToDelete(t *testing.T) {
	pairWithTask(t, 60, func(f *cluster, a, b *member, task string) {
		a.editEachMinute(1, 5)
		req := control.EditTask{Task: task, Set: []byte(`{"keep_source":1,"keep_target":"1"}`), Dry: control.Dry{DryRun: true}}
		if got := say.Pruning(*a.edit(req).Prunes); !strings.Contains(got, "1 snapshot on the source and 5 snapshots on the target") {
			f.t.Error(got)
		}
		listed := a.edit(req).Prunes.Listed.Oldest
		if len(listed) != 6 || listed[0].Appliance != "nas-b" || listed[0].Share != "photos" || !listed[0].TakenAt.Before(listed[5].TakenAt) {
			f.t.Errorf("listed %+v", listed)
		}
		b.halt()
		if got := say.Pruning(*a.edit(req).Prunes); !strings.Contains(got, "unknown number") {
			f.t.Error(got)
		}
		b.start()
		wantKept(a, b, 2, 6)
	})
}

func TestDeleteSnapshots_BeforeKeepsProtectedOnes(t *testing.T) {
	pairWithTask(t, 60, func(f *cluster, a, b *member, _ string) {
		a.editEachMinute(1, 1)
		b.pin("photos@nas-a", 0)
		a.editEachMinute(2, 4)
		req := control.DeleteSnapshots{Share: "photos@nas-a", Before: "1 minute ago", Dry: control.Dry{DryRun: true}}
		for _, want := range []string{"- 1 2 3 4", "1 3 4"} {
			_, err := b.DeleteSnapshots(b.ctx(), req)
			b.check(err)
			b.wantVersions(a, want)
			req.DryRun = false
		}
		for _, m := range []*member{a, b} {
			_, err := m.DeleteSnapshots(m.ctx(), control.DeleteSnapshots{Share: "photos", Snapshot: "latest"})
			wantCode(f.t, err, control.CodeSnapshotProtected)
		}
	})
}

func TestCreateSnapshot_IsSentAsTaken(t *testing.T) {
	pairWithTask(t, 3600, func(_ *cluster, a, b *member, _ string) {
		a.write("photos", map[string]string{"diary": "1"})
		_, err := a.CreateSnapshot(a.ctx(), control.CreateSnapshot{Share: "photos"})
		a.check(err)
		a.editEachMinute(2, 2)
		b.wantVersions(a, "- 1 2")
	})
}
