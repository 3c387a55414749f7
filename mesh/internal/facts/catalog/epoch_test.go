package catalog

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/internal/model"
)

func (f *fixture) takeInEpoch(version string) btrfs.Snapshot {
	f.t.Helper()
	snap := f.take(version)
	epochs, err := f.ExtendTimeline(f.t.Context(), snap)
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
