package btrfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
)

// UnreadableError reports that a send failed and a file in the snapshot cannot be read, usually
// because of a bad checksum. It wraps EIO.
type UnreadableError struct {
	Snapshot UUID   // local UUID of the snapshot
	Path     string // relative to the snapshot; see [FirstName]
	Offset   int64  // first byte that could not be read
}

// Error implements error.
func (e *UnreadableError) Error() string {
	return fmt.Sprintf("read %.200q at byte %d: %v", e.Path, e.Offset, unix.EIO)
}

// Unwrap returns EIO.
func (e *UnreadableError) Unwrap() error { return unix.EIO }

// explainEIO finds the file that made SEND fail, which the kernel does not report. It reads the
// stream's data from the position reached, where the first extent is usually the damaged one. Renames
// can make that position wrong, so the search wraps around.
func (s *sendPlan) explainEIO(ctx context.Context, sent *progress) error {
	inode, _ := (&sendPosition{snapshot: s.snapshot, since: s.since(), sent: sent}).poll()
	err := s.readFiles(ctx, inode, fstree.LastFreeID)
	if err == nil {
		err = s.readFiles(ctx, 0, inode)
	}
	switch {
	case err == nil:
		return unix.EIO // a transient error, or damage to the parent
	case errors.Is(err, unix.EIO):
		return err
	}
	return fmt.Errorf("%w; find the unreadable file: %s", unix.EIO, err.Error())
}

// readFiles reads the extents of inodes first through last that are newer than the parent.
func (s *sendPlan) readFiles(ctx context.Context, first, last uint64) error {
	for extent, err := range Written(s.snapshot, s.since(), first, last) {
		if err := cmp.Or(err, context.Cause(ctx)); err != nil {
			return err
		}
		if err := s.readExtent(extent); err != nil {
			return err
		}
	}
	return nil
}

func (s *sendPlan) readExtent(e Extent) error {
	fd, err := fstree.OpenInode(s.snapshot, s.sub.ID, e.Inode, 0, unix.O_RDONLY)
	if errors.Is(err, unix.ELOOP) || errors.Is(err, unix.ENOENT) { // a symbolic link or an unlinked file
		return nil
	}
	if err != nil {
		return err
	}
	file := os.NewFile(uintptr(fd), fmt.Sprint("inode ", e.Inode))
	defer file.Close() //nolint:errcheck // opened for reading
	n, err := io.Copy(io.Discard, io.NewSectionReader(file, e.Offset, e.Len))
	if !errors.Is(err, unix.EIO) {
		return err
	}
	path, err := FirstName(s.snapshot, e.Inode)
	if err != nil {
		return err
	}
	return &UnreadableError{Snapshot: s.sub.UUID, Path: path, Offset: e.Offset + n}
}
