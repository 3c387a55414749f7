package btrfs

import (
	"context"
	"sync"

	"btrmesh/btrfs/internal/fstree"
)

// survey is everything that a send needs to know about its snapshot. One pass over the changed leaves collects it,
// because each pass costs about a tenth of SEND itself. It is not modified once it is complete.
type survey struct {
	since uint64 // the first transaction whose leaves were read

	bytes int64      // see Plan.Bytes
	flags InodeFlags // of all inodes that were seen
	lost  []tail     // see tails and regrown

	flagChanges []flagChange

	// extents lists the data that SEND will read, in its order. It is only valid if listsAll is set.
	extents  []fileRange
	listsAll bool
}

// maxSurveyedExtents limits the memory of survey.extents to a few MiB.
const maxSurveyedExtents = 1 << 16

// sharedSurvey lets the estimate and the stream of a plan use one survey. It is safe for concurrent use.
type sharedSurvey struct {
	mu     sync.Mutex
	result *survey       // nil until a pass has succeeded
	busy   chan struct{} // closed when the running pass ends; nil if there is none
}

// get returns the result of the first successful call of pass. A caller whose pass fails or is cancelled leaves
// the work to the next.
func (s *sharedSurvey) get(ctx context.Context, pass func(context.Context) (*survey, error)) (*survey, error) {
	for {
		s.mu.Lock()
		result, busy := s.result, s.busy
		isMyTurn := result == nil && busy == nil
		if isMyTurn {
			s.busy = make(chan struct{})
		}
		s.mu.Unlock()
		switch {
		case result != nil:
			return result, nil
		case isMyTurn:
			return s.run(ctx, pass)
		}
		select {
		case <-busy:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

func (s *sharedSurvey) run(ctx context.Context, pass func(context.Context) (*survey, error)) (*survey, error) {
	result, err := pass(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result = result
	close(s.busy)
	s.busy = nil
	return result, err
}

// survey returns the survey of the plan, and makes it if necessary.
func (s *sendPlan) survey(ctx context.Context) (*survey, error) {
	return s.surveyed.get(ctx, s.readSurvey)
}

// surveySince returns the first transaction that the survey covers. Any leaf that is not shared with the parent
// may have an omitted tail.
func (s *sendPlan) surveySince() uint64 {
	if s.flagScope == AllFlags {
		return 0
	}
	return min(s.since(), s.ownLeaf)
}

// surveyFollowsChange reports whether the survey reads no more than the leaves that are newer than the parent.
func (s *sendPlan) surveyFollowsChange() bool { return s.surveySince() == s.since() }

// readSurvey makes the pass. The result is nil after an error.
func (s *sendPlan) readSurvey(ctx context.Context) (*survey, error) {
	info, err := readFSInfo(s.snapshot)
	if err != nil {
		return nil, err
	}
	isIncremental := s.parentDir != nil
	size := s.newEstimator()
	reads := s.newDataFinder()
	flagged := s.newFlagFinder()
	short := &tails{fs: s.snapshot, since: s.ownLeaf, sector: uint64(info.sectorSize)}
	grown := &regrown{
		snapshot: s.snapshot, parent: fstree.Cursor{Subvolume: s.parentDir, ReadAhead: s.ownLeaf == 0}, since: s.ownLeaf, sector: short.sector,
		omitted: map[uint64][]byteSpan{},
	}
	found := &survey{since: s.surveySince(), listsAll: s.prefetchesFromSurvey()}
	err = s.walk(ctx, found.since, func(it fstree.Item) error {
		size.add(it)
		if err := flagged.add(it); err != nil {
			return err
		}
		if inode, ok := fstree.InodeItemOf(it); ok {
			found.flags |= inode.Flags
		}
		if extent, ok := reads.next(it); ok {
			found.list(extent)
		}
		if s.isEncoded() {
			short.add(it)
		}
		if isIncremental {
			return grown.add(it)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	found.bytes = size.bytes
	found.flagChanges = flagged.changes
	found.lost = append(found.lost, short.lost...)
	found.lost = append(found.lost, grown.lost...)
	return found, nil
}

// list adds an extent, or gives up the list if it is too long.
func (s *survey) list(extent fileRange) {
	if !s.listsAll || len(s.extents) == maxSurveyedExtents {
		s.extents = nil
		s.listsAll = false
		return
	}
	s.extents = append(s.extents, extent)
}

// InodeFlags returns what [Pool.InodeFlags] would find since the given transaction, or more. It reads nothing, and
// reports false if neither Bytes nor WriteTo has covered that.
func (s *sendPlan) InodeFlags(since uint64) (InodeFlags, bool) {
	s.surveyed.mu.Lock()
	defer s.surveyed.mu.Unlock()
	found := s.surveyed.result
	if found == nil || found.since > since {
		return 0, false
	}
	return found.flags, true
}
