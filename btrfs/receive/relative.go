package receive

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// bases returns the received snapshots that a stream may build on. Of two copies of a snapshot, the later counts.
func (s *Spec) bases(replica Replica) []Received {
	if s.Relative == nil {
		return replica.Snapshots
	}
	return slices.Concat([]Received{*s.Relative}, replica.Snapshots)
}

// checkShared reads a sealed snapshot that was built on a relative. Sharing an extent does not read it, and
// nobody expects damage in a first copy.
func (r *run) checkShared(ctx context.Context) error {
	relative, progress := r.spec.Relative, r.spec.Checking
	if relative == nil {
		return nil
	}
	if progress == nil {
		progress = func(int64) {}
	}
	err := btrfs.CheckReadable(ctx, r.applied.Root, progress)
	if damage, ok := errors.AsType[*btrfs.UnreadableError](err); ok {
		return fmt.Errorf("read %.200q, which may be damaged in the replica %s@%s: %w",
			damage.Path, relative.Share, relative.SourceName, unix.EIO)
	}
	if err != nil && ctx.Err() != nil {
		return &interruptedError{err}
	}
	return err
}
