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

// flagScope returns the inodes whose flags the run must give to the place.
func (s *sending) flagScope() btrfs.FlagScope {
	switch {
	case !s.have.Flags:
		return btrfs.NoFlags
	case s.owesFlags():
		return btrfs.AllFlags
	}
	return btrfs.ChangedFlags
}

// owesFlags reports whether the place can save flags, but got some files before it could.
func (s *sending) owesFlags() bool {
	hasFlags := btrfs.InodeFlags(s.task.InodeFlags)&btrfs.RestoredFlags != 0
	return s.have.Flags && hasFlags && !s.task.FlagsSaved && s.sendsOwnShare()
}

// findInodeFlags looks for the flags of a committed snapshot, and notes whether the place has them all. It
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
	hadNone := since != 0 && btrfs.InodeFlags(s.task.InodeFlags)&btrfs.RestoredFlags == 0
	isComplete := s.task.FlagsSaved || hadNone || s.owesFlags() || s.run.Stored().Parent.IsZero()
	return func(t *state.Task) {
		t.InodeFlags |= uint64(flags)
		t.FlagsChecked = s.snap.OTransID + 1
		t.FlagsSaved = s.have.Flags && isComplete
	}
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
