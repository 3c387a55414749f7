package source

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/state"
)

// flagSurveyor is a [btrfs.Plan] that notes inode flags while it sends.
type flagSurveyor interface {
	InodeFlags(since uint64) (btrfs.InodeFlags, bool)
}

// findInodeFlags looks for flags that the stream could not carry, so that a restore can report them. It
// returns the change to the task.
func (s *sending) findInodeFlags(ctx context.Context, sent *multicast) func(*state.Task) {
	since := s.task.FlagsChecked
	if since > s.snap.OTransID { // the disk was replaced
		since = 0
	}
	flags, err := s.inodeFlagsSince(ctx, sent, since)
	if err != nil {
		s.svc.Log.Warn("inode flags not checked; the next run tries again", "task", s.task.Name, "err", err)
		return func(*state.Task) {}
	}
	return func(t *state.Task) { t.InodeFlags, t.FlagsChecked = t.InodeFlags|uint64(flags), s.snap.OTransID+1 }
}

// inodeFlagsSince reads the snapshot only if the stream has not covered everything since that transaction.
func (s *sending) inodeFlagsSince(ctx context.Context, sent *multicast, since uint64) (btrfs.InodeFlags, error) {
	if sent == nil { // a vault takes no stream
		return s.pool.InodeFlags(ctx, s.snap, since)
	}
	if surveyor := sent.surveyor.Load(); surveyor != nil {
		if flags, isCovered := (*surveyor).InodeFlags(since); isCovered {
			return flags, nil
		}
	}
	return s.pool.InodeFlags(ctx, s.snap, since)
}
