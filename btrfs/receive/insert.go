package receive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/internal/machine/rockstor"
)

// An inserted snapshot takes its commit time from the gap in front of its successor. It uses a small part of that gap,
// because its own predecessors usually follow it.
const (
	insertionFraction = 1024
	maxInsertionStep  = time.Millisecond
)

// InsertInto gives s the position in front of the snapshot s.Before. It returns ErrNoParent if that is not among
// snapshots, which are ordered oldest first.
func (s *Sidecar) InsertInto(snapshots []Received) error {
	i := slices.IndexFunc(snapshots, func(other Received) bool { return other.Snapshot == s.Before })
	if i < 0 {
		return fmt.Errorf("insert before %v: %w", s.Before, ErrNoParent)
	}
	next := snapshots[i]
	step := maxInsertionStep
	if i > 0 {
		gap := next.Received.Sub(snapshots[i-1].Received)
		step = min(step, max(gap/insertionFraction, time.Nanosecond))
	}
	s.Received = next.Received.Add(-step)
	s.TotalBytes = next.TotalBytes - s.StreamBytes
	return nil
}

// bytesBeyond estimates the data of an inserted snapshot that the next one lacks.
func (s *Sidecar) bytesBeyond(next *Received) int64 {
	if s.Parent == next.Snapshot {
		return s.StreamBytes
	}
	// The streams of the snapshots that were pruned in between do not include their deletions.
	return next.TotalBytes - s.TotalBytes + max(s.SizeBytes-next.SizeBytes, 0)
}

// commitBin makes the applied subvolume a bin of the replica. The result describes only the stream.
func (r *run) commitBin(ctx context.Context) (Received, error) {
	t, root := r.target, r.applied.Root
	if err := r.applied.compressed.writeOut(root); err != nil {
		return Received{}, err
	}
	size, err := btrfs.Size(ctx, root)
	if err != nil {
		return Received{}, err
	}
	for _, attribute := range []string{bytesAttribute, insertedAttribute} { // the stream has the other holder's values
		if err := unix.Fsetxattr(int(root.Fd()), attribute, strconv.AppendInt(nil, size, 10), 0); err != nil {
			return Received{}, fmt.Errorf("record the size of the bin: %w", err)
		}
	}
	if err := t.pool.SyncFS(); err != nil {
		return Received{}, err
	}
	if err := t.lock(ctx); err != nil {
		return Received{}, &interruptedError{err}
	}
	defer t.unlock()
	replica, found, err := t.Find(ctx, r.spec.Source, r.spec.Share)
	if err != nil {
		return Received{}, err
	}
	if !found {
		return Received{}, fmt.Errorf("the replica was deleted: %w", ErrNoParent)
	}
	bins, err := t.pool.Dir(binsPath(replica)...)
	if err != nil {
		return Received{}, err
	}
	defer release(bins)
	name := rockstor.PrivateName(binLabel + r.spec.Taken.UTC().Format(time.DateOnly) + "-" + r.spec.Bin.String())
	err = unix.Renameat2(int(r.dir.Fd()), r.data, int(bins.Fd()), name, unix.RENAME_NOREPLACE)
	if err != nil && !errors.Is(err, unix.EEXIST) { // an earlier run has brought it
		return Received{}, fmt.Errorf("move the bin into %s: %w", bins.Name(), err)
	}
	return Received{Sidecar: r.spec.sidecar(r.bytes, time.Now())}, btrfs.Sync(bins)
}
