package catalog

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

// takeUnrecorded leaves a snapshot as a crash would.
func (f *fixture) takeUnrecorded(version string) btrfs.Snapshot {
	f.t.Helper()
	f.check(f.BeginEpoch(f.t.Context(), f.task.ShareUUID))
	return f.take(version)
}

func (f *fixture) takeInEpoch(version string) btrfs.Snapshot {
	f.t.Helper()
	snap := f.takeUnrecorded(version)
	epochs, err := f.ExtendTimeline(snap)
	f.check(err)
	f.check(f.Record(f.t.Context(), snap, model.Provenance{Epochs: epochs}))
	return snap
}

func TestEpoch_StrangerRevealsAnImageWithMemory(t *testing.T) {
	f := newFixture(t)
	f.takeInEpoch("common")
	rewind := f.fake.Image()
	remembered := f.cache.records.Load()
	f.takeInEpoch("lost")
	lost := f.history()[1].Snapshot
	rewind()
	f.cache.records.Store(remembered)
	f.NoteStranger(lost.Origin)
	f.takeInEpoch("other")
	if len(model.AbandonedTips([]model.Snapshot{lost, f.history()[1].Snapshot})) != 1 {
		t.Error("the lost work raises no alarm")
	}
}

func TestEpoch_CoversASnapshotWithoutARecord(t *testing.T) {
	f := newFixture(t)
	f.takeInEpoch("common")
	rewind := f.fake.Image()
	f.restart()
	snap := f.takeUnrecorded("lost")
	f.restart()
	lost := f.history()[1].Snapshot
	epochs, err := f.EpochsOf(snap)
	f.check(err)
	lost.Provenance.Epochs = epochs
	raisesAlarm := func() bool {
		f.takeInEpoch("later")
		history := f.history()
		return len(model.AbandonedTips([]model.Snapshot{lost, history[len(history)-1].Snapshot})) > 0
	}
	if raisesAlarm() {
		t.Error("the original raises an alarm")
	}
	rewind()
	f.restart()
	if !raisesAlarm() {
		t.Error("the clone raises no alarm")
	}
}

func TestEpoch_DeletedLocalSnapshotRaisesNoAlarm(t *testing.T) {
	f := newFixture(t)
	f.takeInEpoch("first")
	newest := f.takeInEpoch("second")
	sent := f.history()[1].Snapshot
	f.check(f.fake.ReleaseSnapshot(t.Context(), newest, f.task.Name))
	f.restart()
	f.takeInEpoch("third")
	if order := model.Compare(f.history()[1].Position(), sent.Position()); order != model.Newer {
		t.Errorf("the order is %v", order)
	}
}

func TestTimeline_EndsWithItsSubvolume(t *testing.T) {
	f := newFixture(t)
	f.check(f.fake.ReleaseSnapshot(t.Context(), f.takeInEpoch("first"), f.task.Name))
	f.check(f.fake.DeleteSubvolume("photos"))
	f.restart()
	if names, err := f.fake.RecordNames(); err != nil || len(names) > 0 {
		t.Errorf("the records are %v, %v", names, err)
	}
}
