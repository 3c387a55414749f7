package catalog

import (
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/problem"
	"btrmesh/state"
	"btrmesh/state/task"
)

func TestPlanRelease(t *testing.T) {
	deleteShare := func(f *fixture) { f.fake.HideShare("photos") }
	for name, c := range map[string]struct {
		change    func(*fixture)
		elsewhere Evidence
		want      string
	}{
		"share exists":            {func(*fixture) {}, never, "x, x"},
		"share gone, copy exists": {deleteShare, always, "x, x"},
		"share gone, no copy":     {deleteShare, never, "x, last copy"},
		"share gone, unsent work": {func(f *fixture) { f.queue("3"); deleteShare(f) }, always, "x, x, last copy"},
		"share replaced":          {(*fixture).replaceShare, never, "x, last copy"},
		"rolled back":             {func(f *fixture) { f.rollBack(f.history()[0].Local) }, never, "x, x"},
		"restored, not yet bound": {func(f *fixture) {
			bound := f.task
			f.rollBack(f.history()[1].Local)
			f.task = bound
		}, never, "x, x"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.send("1")
			f.send("2")
			c.change(f)
			release, err := f.PlanRelease(t.Context(), f.task, c.elsewhere)
			f.wantRulings(release, err, c.want)
		})
	}
}

func TestExecute_LeavesASnapshotThatAnotherTaskHolds(t *testing.T) {
	f := newFixture(t)
	f.check(f.fake.HoldSnapshot(t.Context(), f.queue("shared"), "other"))
	f.queue("own")
	release, err := f.PlanRelease(t.Context(), f.task, never)
	f.check(err)
	_, err = f.Execute(t.Context(), release)
	f.check(err)
	left, err := f.SourceSnapshots(t.Context())
	f.check(err)
	f.want(left, "shared")
	if len(f.history()) > 0 || left[0].Provenance.Version == 0 {
		t.Errorf("the task holds %d snapshots, and the other has the provenance %+v", len(f.history()), left[0].Provenance)
	}
}

func TestPlanSourceRemoval(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fixture)
		want   string
	}{
		"active":     {func(*fixture) {}, "x, base, x"},
		"being sent": {func(f *fixture) { f.task.Begun = f.history()[2].Origin }, "x, base, base"},
		"archived":   {func(f *fixture) { f.task.Phase = task.Archived }, "x, x, x"},
		"local only": {func(f *fixture) { f.task.LocalOnly = true }, "x, x, x"},
		"share gone": {func(f *fixture) { f.fake.HideShare("photos") }, "x, base, xlast copy"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.send("1")
			f.send("2")
			f.queue("3")
			c.change(f)
			removal, err := f.PlanSourceRemoval(t.Context(), []state.Task{f.task}, everything)
			f.wantRulings(removal, err, c.want)
		})
	}
}

func TestPlanReplicaRemoval_KeepsTheParentOfTheNextRun(t *testing.T) {
	f := newFixture(t)
	f.send("1")
	f.send("2")
	f.fake.Tamper(f.send("3").Snapshot)
	removal, err := f.PlanReplicaRemoval(t.Context(), f.replica(), func(e Entry) bool { return e.IsUnmodified() })
	f.wantRulings(removal, err, "x, base, -")
}

func TestPlanReplicaDeletion_NamesTheLastCopyOfEachShare(t *testing.T) {
	f := newFixture(t)
	f.send("earlier share")
	f.replaceShare()
	f.send("1")
	f.rollBack(f.parent.UUID)
	f.send("2")
	deletion, err := f.PlanReplicaDeletion(t.Context(), f.replica(), func(share btrfs.UUID) bool { return share == f.task.ShareUUID })
	f.wantRulings(deletion, err, "xlast copy, x, x")
	f.check(f.DeleteReplica(t.Context(), deletion))
	if left := f.replica().Snapshots; len(left) > 0 {
		t.Errorf("%d snapshots are left", len(left))
	}
}

func TestPlanRelease_CoversAnInterruptedEnqueue(t *testing.T) {
	f := newFixture(t)
	f.check(f.fake.ReleaseSnapshot(t.Context(), f.queue("only in the backlog"), f.task.Name))
	f.check(f.fake.HoldSnapshot(t.Context(), f.queue("shared"), "other"))
	f.queue("own")
	f.want(f.history(), "only in the backlog shared own")
	release, err := f.PlanRelease(t.Context(), f.task, never)
	f.check(err)
	for i, item := range release.Items {
		if got := HeldOnlyBy(item.Source, f.task.Name); got != (i != 1) {
			t.Errorf("snapshot %d: HeldOnlyBy = %v", i, got)
		}
	}
	_, err = f.Execute(t.Context(), release)
	f.check(err)
	f.want(f.history(), "")
}

func TestEnqueue_CompletesAnInterruptedCall(t *testing.T) {
	f := newFixture(t)
	snap := f.queue("1")
	f.check(f.fake.ReleaseSnapshot(t.Context(), snap, f.task.Name))
	f.check(Enqueue(t.Context(), f.disk, f.history()[0].Source, f.task))
	if !f.history()[0].Source.HeldBy(f.task.Name) {
		t.Error("the task does not hold the snapshot")
	}
}

func TestRefusal_NamesTheSelectedSnapshotAndItsRemedy(t *testing.T) {
	f := newFixture(t)
	pinned := f.send("1")
	f.check(f.AddPin(pinned.UUID, model.Pin{Kind: model.PinManual}))
	f.send("2")
	removal, err := f.PlanReplicaRemoval(t.Context(), f.replica(), func(e Entry) bool { return e.Local == pinned.UUID })
	f.check(err)
	hints := problem.AsError(Explain("photos@nas-a", removal.Refusal())).Hints
	if !slices.Contains(hints.Strings(), "sudo btrmesh snapshot unpin photos@nas-a "+pinned.Dir) {
		t.Errorf("the hints are %q", hints)
	}
}
