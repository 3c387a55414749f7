package browse

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
)

// A batch of deleted files takes the place of its snapshot in a history. It shows which files existed then, but never that a
// file was absent. No time selects it.

// withBatches returns a history, which is oldest first, with batches in their places. A batch precedes any copy of its own
// snapshot, and none follows the newest snapshot.
func withBatches(history, batches []model.Snapshot) []model.Snapshot {
	if len(history) == 0 || len(batches) == 0 {
		return history
	}
	before := make([][]model.Snapshot, len(history))
	for _, batch := range batches {
		i := successorOf(batch, history)
		before[i] = append(before[i], batch)
	}
	merged := make([]model.Snapshot, 0, len(history)+len(batches))
	for i, s := range history {
		slices.SortStableFunc(before[i], func(a, b model.Snapshot) int {
			if a.Share != b.Share {
				return a.Taken.Compare(b.Taken)
			}
			return cmp.Or(cmp.Compare(a.Provenance.Sequence, b.Provenance.Sequence), a.Taken.Compare(b.Taken))
		})
		merged = append(append(merged, before[i]...), s)
	}
	return merged
}

// successorOf returns the index of the first snapshot that is not older than a batch, or else the last index. It goes by times only
// if no snapshot is of the same subvolume.
func successorOf(batch model.Snapshot, history []model.Snapshot) int {
	byPosition, byTime := -1, 0
	for i := range history {
		s := &history[i]
		if s.Taken.Before(batch.Taken) {
			byTime = i + 1
		}
		if s.Share != batch.Share || s.Provenance.Sequence == 0 || batch.Provenance.Sequence == 0 {
			continue
		}
		if s.Provenance.Sequence >= batch.Provenance.Sequence {
			return i
		}
		byPosition = i + 1
	}
	if byPosition < 0 {
		byPosition = byTime
	}
	return min(byPosition, len(history)-1)
}

// batches returns those of all shares that contribute snapshots to h.
func (h *history) batches() (all []model.Snapshot) {
	isAdded := map[btrfs.UUID]bool{}
	for _, in := range h.included {
		for _, batch := range in.shelf.batches {
			if !isAdded[batch.Origin] {
				isAdded[batch.Origin] = true
				all = append(all, batch)
			}
		}
	}
	return all
}

// wholeSnapshots returns those of the snapshots that are no batches.
func wholeSnapshots(snapshots []*snapshot) []*snapshot {
	return seq.Filter(snapshots, func(s *snapshot) bool { return !s.isBatch })
}

// partsOverTime is like parts for the whole history of a path. Each part also has its own earlier batches.
func (h *history) partsOverTime(outer []*snapshot, options nesting.Options) []*part {
	parts := h.parts(outer, true, options)
	for _, p := range parts {
		if len(p.own) == 0 {
			continue
		}
		newest, age := p.own[0], p.ages[p.own[0]]
		for _, s := range p.history.snapshots[newest.age:] {
			if s.isBatch {
				p.own = append(p.own, s)
				p.ages[s] = age
			} else if outerAge, isOwn := p.ages[s]; isOwn {
				age = outerAge
			}
		}
		slices.SortStableFunc(p.own[1:], newestFirst)
	}
	return parts
}

// onlyDeletedFiles returns the error for a request that takes a batch for the state of a folder.
func onlyDeletedFiles(subject string, s *snapshot) *problem.Error {
	return problem.Errorf(problem.CodeSnapshotNotFound, "snapshot %s has expired; only the deleted files of %s remain of it.",
		phrase.Snapshot(s.name), subject).Hint(hint.Restore.For(subject).Intro("restore the deleted files"))
}
