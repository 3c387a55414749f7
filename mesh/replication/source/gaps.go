package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
)

// maxGapSearches limits how often one run starts again after it has met an unreadable file.
const maxGapSearches = 3

// passOverUnreadable repeats a run that has ended with failure, if the cause is an unreadable file of the share. The next
// snapshots leave that file out. It returns the result of the last attempt.
func (s *sending) passOverUnreadable(ctx context.Context, failure error) error {
	for attempt := range maxGapSearches {
		unreadable, isNamed := errors.AsType[*btrfs.UnreadableError](failure)
		// A stream looks for its unreadable file only in new data, so it cannot name one that its parent has left out.
		mayBeKnown := s.task.Gaps != "" && errors.Is(failure, syscall.EIO)
		if (!isNamed && !mayBeKnown) || !s.sendsOwnShare() || ctx.Err() != nil {
			break
		}
		search := btrfs.GapSearch{Known: btrfs.GapList(s.task.Gaps).Gaps(), WholeFiles: true, Failed: unreadable}
		if attempt > 0 { // a second bad file suggests more, and each would cost another attempt
			search.Since = s.known(s.run.Stored().Parent).OTransID + 1
		}
		isFound, err := s.noteGaps(ctx, search)
		if err != nil {
			return errors.Join(failure, err)
		}
		if !isFound { // only an older snapshot has the file, or the fault is not in its data
			break
		}
		s.notBefore = s.svc.Now()
		s.run.Progress(nil)
		s.run.Quiet.Store(false)
		failure = s.converseOnAnyPath(ctx)
	}
	return failure
}

// sendsOwnShare reports whether the run takes its snapshots from a live share.
func (s *sending) sendsOwnShare() bool {
	return lifecycle.KindOf(s.task).OfShare() && !s.isForwarding()
}

// noteGaps stores the unreadable files of the share with the task, which gives up the snapshots that have them.
func (s *sending) noteGaps(ctx context.Context, search btrfs.GapSearch) (isFound bool, _ error) {
	pool, leave, err := s.svc.Pools.Use(ctx, s.svc.Pools.Of(s.task.Pool, s.task.PoolName), s.run.Cancel)
	if err != nil {
		return false, err
	}
	defer leave()
	gaps, err := pool.FindGaps(ctx, s.share, search)
	if err != nil || len(gaps) == 0 {
		return false, err
	}
	s.svc.Log.Warn("unreadable files left out", "task", s.task.Name, "files", len(gaps))
	return true, s.svc.Store.Update(func(tx *state.Tx) error {
		return s.change(tx, func(t *state.Task) {
			t.Gaps = string(btrfs.ListGaps(gaps))
			t.SkipBacklog = true
			t.Stalled = plan.MaxStalledResumes
		})
	})
}

// hasHealed reports whether a file that the copy lacks can be read again. A repair of the disk does not change the share.
func (s *sending) hasHealed(ctx context.Context) (bool, error) {
	known := btrfs.GapList(s.task.Gaps).Gaps()
	if len(known) == 0 || !s.sendsOwnShare() {
		return false, nil
	}
	remaining, err := s.pool.FindGaps(ctx, s.share, btrfs.GapSearch{Known: known})
	return len(remaining) < len(known), err
}

// suspects returns, by subvolume, the files that any task has found unreadable. All places share the snapshots of a tree, so
// those must leave out the same files. A tree without a target loses nothing by keeping them.
func (svc *Service) suspects(pool *pools.Pool, tr tree) (map[btrfs.UUID][]btrfs.Gap, error) {
	isSent := func(m member) bool {
		return slices.ContainsFunc(m.tasks, func(t state.Task) bool { return !t.LocalOnly })
	}
	if !slices.ContainsFunc(tr, isSent) {
		return nil, nil
	}
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	suspects := map[btrfs.UUID][]btrfs.Gap{}
	for _, t := range tasks {
		if t.Pool == pool.UUID && t.Enabled && t.Gaps != "" {
			suspects[t.ShareUUID] = append(suspects[t.ShareUUID], btrfs.GapList(t.Gaps).Gaps()...)
		}
	}
	return suspects, nil
}
