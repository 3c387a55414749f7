package catalog

import (
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/plan"
)

// withUncopiedPart returns a replica whose snapshot "folder" is the last before a part that has no copy.
func withUncopiedPart(t *testing.T) (*fixture, model.Part) {
	t.Helper()
	f := newFixture(t)
	f.check(f.fake.CreateShare("photos/raw"))
	part := model.Part{Path: "raw", Share: f.share("photos/raw").UUID}
	f.send("old")
	f.send("folder")
	f.send("1", part)
	f.send("2", part)
	f.pruneReplica()
	f.want(f.received(), "folder 2")
	return f, part
}

// sendPart copies photos/raw in full, and returns the origin of its snapshot.
func (f *fixture) sendPart() btrfs.UUID {
	inner := *f
	inner.task.Name = "raw"
	inner.task.Share = "photos/raw"
	inner.task.ShareUUID = f.share("photos/raw").UUID
	inner.parent = btrfs.Snapshot{}
	return inner.send("raw").Snapshot
}

func TestPruneReplica_KeepsLastWholeSnapshotUntilPartArrives(t *testing.T) {
	f, part := withUncopiedPart(t)
	thinned, err := f.Dispensables(t.Context(), f.replica(), plan.Keep{Last: 1}, f.task.Base)
	if err != nil || len(thinned) > 0 {
		t.Errorf("thinning may delete %d snapshots: %v", len(thinned), err)
	}
	part.Snapshot = f.sendPart()
	f.send("whole", part)
	f.pruneReplica()
	f.want(f.received(), "whole")

	part.Snapshot = btrfs.UUID{1} // files may have moved into it
	f.send("3", part)
	f.send("4", part)
	f.pruneReplica()
	f.want(f.received(), "whole 4")
	if next := f.PruneNext(nil, btrfs.UUID{2}); len(next) > 0 {
		t.Errorf("another snapshot makes %v due", next)
	}
	if next := f.PruneNext(nil, part.Snapshot); !next[f.task.Base] {
		t.Errorf("the arrival of the part makes %v due, want the share around it", next)
	}
}

func TestPruneReplica_ReleasesFolderOfExcludedPart(t *testing.T) {
	f, part := withUncopiedPart(t)
	part.Excluded = true
	part.Paused = true
	f.send("paused", part)
	f.pruneReplica()
	f.want(f.received(), "folder paused")
	part.Paused = false
	f.send("excluded", part)
	f.pruneReplica()
	f.want(f.received(), "excluded")
}

func TestPruneReplica_KeepsFolderAfterRecoveryUntilDeletedByName(t *testing.T) {
	f, _ := withUncopiedPart(t)
	before := f.received()
	f.restore(before[len(before)-1].Snapshot)
	for _, version := range []string{"3", "4", "5"} {
		f.send(version)
		f.pruneReplica()
	}
	f.want(f.received(), "folder 2 5")

	removal, err := f.PlanReplicaRemoval(t.Context(), f.replica(), func(e Entry) bool { return e.Origin == before[len(before)-1].Origin })
	f.check(err)
	_, err = f.Execute(t.Context(), removal)
	f.check(err)
	f.pruneReplica()
	f.want(f.received(), "5")
}

func TestPruneTask_LocalHistoryKeepsFolderOfPartWithoutSnapshots(t *testing.T) {
	f := newFixture(t)
	f.task.LocalOnly = true
	part := model.Part{Path: "raw", Share: btrfs.UUID{1}}
	f.take("folder")
	f.take("1", part)
	f.take("2", part)
	f.pruneTask(TaskState{})
	f.want(f.history(), "folder 2")
}

func TestPruneReplica_KeepsFolderOfDeletedPartLikeDeletedFiles(t *testing.T) {
	f, _ := withUncopiedPart(t)
	f.send("deleted")
	for last, want := range map[int]int{2: 0, 1: 2} {
		doomed, err := f.Dispensables(t.Context(), f.replica(), plan.Keep{Last: last}, f.task.Base)
		if err != nil || len(doomed) != want {
			t.Errorf("last=%d deletes %d snapshots, %v; want %d", last, len(doomed), err, want)
		}
	}
}

func TestPruneReplica_WrongClockDoesNotHideAMissingPart(t *testing.T) {
	f, part := withUncopiedPart(t)
	part.Snapshot = f.sendPart()
	f.send("whole", part)
	f.clock.Now = f.clock.Now.Add(-24 * time.Hour)
	part.Snapshot = btrfs.UUID{1}
	f.send("3", part)
	f.send("4", part)
	f.pruneReplica()
	f.want(f.received(), "whole 4")
}
