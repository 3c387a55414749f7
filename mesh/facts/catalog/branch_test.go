package catalog

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

func TestBranch_NewerWorkOnATargetAwaitsTheOwner(t *testing.T) {
	f := newFixture(t)
	f.send("old")
	f.send("new")
	f.send("newest")
	f.restore(f.received()[0].Snapshot)
	f.send("restored")
	f.rollBack(f.parent.UUID) // decides nothing about the first subvolume
	f.send("later")
	f.pruneReplica()
	f.pruneReplica()
	f.restart()
	f.want(f.received(), "newest later")
	deletion, err := f.PlanReplicaDeletion(t.Context(), f.replica(), always)
	f.wantRulings(deletion, err, "newer work, x")
	if f.DeleteReplica(t.Context(), deletion) == nil {
		t.Error("the replica was deleted")
	}

	f.check(f.Acknowledge(f.received()[0].Snapshot, model.AbandonedBranch))
	f.restart()
	f.pruneReplica()
	f.want(f.received(), "later")
}

func TestBranch_AcknowledgementCoversTheOlderSnapshots(t *testing.T) {
	f := newFixture(t)
	f.send("old")
	f.check(f.AddPin(f.send("new").UUID, model.Pin{Kind: model.PinManual}))
	f.send("newest")
	f.restore(f.received()[0].Snapshot)
	f.send("restored")
	f.check(f.Acknowledge(f.received()[2].Snapshot, model.AbandonedBranch))
	f.pruneReplica()
	f.want(f.received(), "new restored")
	if alarms := model.Alarms(Snapshots(f.received())); len(alarms) > 0 {
		t.Errorf("the alarms are %+v", alarms)
	}
}

func TestBranch_UnsentWorkAwaitsTheOwner(t *testing.T) {
	f := newFixture(t)
	f.send("old")
	f.queue("new")
	f.queue("newest")
	f.restore(f.received()[0].Snapshot)
	f.pruneTask(TaskState{Needed: []btrfs.UUID{f.task.Base}}) // a run prunes before it takes a snapshot
	f.send("restored")
	f.pruneTask(TaskState{})
	f.thin(true)
	f.want(f.history(), "newest restored")
	release, err := f.PlanRelease(t.Context(), f.task, always)
	f.wantRulings(release, err, "newer work, x")

	f.check(f.Acknowledge(f.history()[0].Snapshot, model.AbandonedBranch))
	f.pruneTask(TaskState{})
	f.want(f.history(), "restored")
}

func TestBranch_SentWorkIsLeftToTheTarget(t *testing.T) {
	f := newFixture(t)
	f.send("old")
	f.send("new")
	f.restore(f.received()[0].Snapshot)
	f.send("restored")
	f.pruneTask(TaskState{})
	f.want(f.history(), "restored")
}

func TestBranch_NothingIsAbandoned(t *testing.T) {
	for name, rollBack := range map[string]func(*fixture){
		"by a restore of the newest snapshot": func(f *fixture) { f.restore(f.received()[1].Snapshot) },
		"by a rollback by hand":               func(f *fixture) { f.rollBack(f.received()[0].Local) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.send("old")
			f.send("new")
			rollBack(f)
			f.send("restored")
			f.pruneReplica()
			f.want(f.received(), "restored")
		})
	}
}

func TestBranch_IsKeptWhenEverySnapshotHasForks(t *testing.T) {
	f := newFixture(t)
	f.send("first")
	f.restore(f.received()[0].Snapshot)
	f.send("old")
	f.pruneReplica()
	f.send("new")
	f.restore(f.received()[0].Snapshot)
	f.send("restored")
	f.pruneReplica()
	f.want(f.received(), "new restored")
}

func TestBranch_UnsentWorkOutlivesTheRestoredShare(t *testing.T) {
	f := newFixture(t)
	f.send("old")
	f.queue("new")
	f.restore(f.received()[0].Snapshot)
	if !f.history()[1].Abandoned {
		t.Error("the work is not reported before the first run")
	}
	f.send("restored")
	f.fake.HideShare("photos")
	if !f.history()[1].Abandoned {
		t.Error("the work is not reported once the share is gone")
	}
}

func TestBranch_RestoreRemembersAnEarlierRollbackByHand(t *testing.T) {
	f := newFixture(t)
	f.check(f.AddPin(f.send("first").UUID, model.Pin{Kind: model.PinManual}))
	f.rollBack(f.parent.UUID)
	f.send("rolled back")
	f.restore(f.received()[1].Snapshot)
	f.send("restored")
	f.pruneReplica()
	f.want(f.received(), "first restored")
	if alarms := model.Alarms(Snapshots(f.received())); len(alarms) > 0 {
		t.Errorf("the alarms are %+v", alarms)
	}
}
