package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/plan"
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
		known, err := s.svc.suspectsOf(s.share.UUID)
		if err != nil {
			return errors.Join(failure, err)
		}
		search := btrfs.GapSearch{Known: known, WholeFiles: true, Failed: unreadable}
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

// noteGaps stores the unreadable files of the share. The task gives up the snapshots that have them.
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
	if err := s.svc.Store.AddSuspects(s.share.UUID, asSuspects(gaps)); err != nil {
		return false, fmt.Errorf("store unreadable files: %w", err)
	}
	return true, s.svc.Store.Update(func(tx *state.Tx) error {
		return s.change(tx, func(t *state.Task) {
			t.Gaps = string(btrfs.DescribeGaps(gaps).List())
			t.SkipBacklog = true
			t.Stalled = plan.MaxStalledResumes
		})
	})
}

// hasOtherGaps reports whether the unreadable files are no longer those that the copy lacks. A repair of the disk does not change
// the share.
func (s *sending) hasOtherGaps(ctx context.Context) (bool, error) {
	if s.task.Gaps == "" || !s.sendsOwnShare() {
		return false, nil
	}
	known, err := s.svc.suspectsOf(s.share.UUID)
	if err != nil {
		return false, err
	}
	remaining, err := s.pool.FindGaps(ctx, s.share, btrfs.GapSearch{Known: known})
	return btrfs.DescribeGaps(remaining).Digest != btrfs.GapList(s.task.Gaps).Gaps().Digest, err
}

// suspects returns, by subvolume, the files that any task has found unreadable. All places share the snapshots of a tree, so
// those must leave out the same files. A tree without a target loses nothing by keeping them.
func (svc *Service) suspects(tr tree) (map[btrfs.UUID][]btrfs.Gap, error) {
	isSent := func(m member) bool {
		return slices.ContainsFunc(m.tasks, func(t state.Task) bool { return !t.LocalOnly })
	}
	if !slices.ContainsFunc(tr, isSent) {
		return nil, nil
	}
	suspects := map[btrfs.UUID][]btrfs.Gap{}
	for _, m := range tr {
		known, err := svc.suspectsOf(m.share.UUID)
		if err != nil {
			return nil, err
		}
		suspects[m.share.UUID] = known
	}
	return suspects, nil
}

// suspectsOf returns the suspects of one subvolume, without their paths.
func (svc *Service) suspectsOf(share btrfs.UUID) (gaps []btrfs.Gap, _ error) {
	stored, err := state.Read(svc.Store, func(tx *state.Tx) ([]state.Suspect, error) { return tx.Suspects(share) })
	if err != nil {
		return nil, fmt.Errorf("read unreadable files: %w", err)
	}
	for _, suspect := range stored {
		gaps = append(gaps, btrfs.Gap{Inode: suspect.Inode, Offset: suspect.Offset})
	}
	return gaps, nil
}

// clearSuspects forgets the suspects that a new snapshot has found readable or deleted. After a failure, the next one tries again.
func (svc *Service) clearSuspects(job *btrfs.SnapshotJob) {
	isLeftOut := map[uint64]bool{}
	for _, gap := range job.Gaps {
		isLeftOut[gap.Inode] = true
	}
	cleared := seq.Filter(job.Suspects, func(gap btrfs.Gap) bool { return !isLeftOut[gap.Inode] })
	if err := svc.Store.DropSuspects(job.Share.UUID, asSuspects(cleared)); err != nil {
		svc.Log.Warn("readable files still suspected", "share", job.Share.Name, "err", err)
	}
}

func asSuspects(gaps []btrfs.Gap) (suspects []state.Suspect) {
	for _, gap := range gaps {
		suspects = append(suspects, state.Suspect{Inode: gap.Inode, Offset: gap.Offset})
	}
	return suspects
}
