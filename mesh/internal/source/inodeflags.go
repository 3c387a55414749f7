package source

import (
	"context"

	"btrmesh/state"
)

// findInodeFlags looks for flags that the stream could not carry, so that a restore can report them. It
// returns the change to the task.
func (s *sending) findInodeFlags(ctx context.Context) func(*state.Task) {
	since := s.task.FlagsChecked
	if since > s.snap.OTransID { // the disk was replaced
		since = 0
	}
	flags, err := s.pool.InodeFlags(ctx, s.snap, since)
	if err != nil {
		s.svc.Log.Warn("inode flags not checked; the next run tries again", "task", s.task.Name, "err", err)
		return func(*state.Task) {}
	}
	return func(t *state.Task) { t.InodeFlags, t.FlagsChecked = t.InodeFlags|uint64(flags), s.snap.OTransID+1 }
}
