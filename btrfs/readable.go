package btrfs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
)

// CheckReadable reads the file data of a read-only subvolume, which verifies its checksums. It calls progress
// with the number of bytes read so far. It returns an [*UnreadableError] for the first damaged file, and needs
// CAP_SYS_ADMIN.
func CheckReadable(ctx context.Context, subvolume *os.File, progress func(bytes int64)) error {
	info, err := Info(subvolume)
	if err != nil {
		return err
	}
	r := dataReader{subvolume: subvolume, info: info, buffer: make([]byte, 1<<20), progress: progress}
	defer r.closeFile()
	for it, err := range fstree.Search(subvolume, fstree.OwnTree, fstree.Key{ID: fstree.RootInode}, fstree.Key{ID: fstree.LastFreeID}) {
		if err != nil {
			return err
		}
		// The search itself has verified inline data.
		if e, ok := fstree.FileExtentOf(it); ok && e.Kind == fstree.ExtentRegular && e.Disk != 0 {
			if err := r.read(ctx, Extent{it.ID, int64(e.Offset), int64(e.Length)}); err != nil {
				return err
			}
		}
	}
	return nil
}

// dataReader reads extents, and keeps the file of the last one open.
type dataReader struct {
	subvolume *os.File
	info      Subvolume
	buffer    []byte
	progress  func(bytes int64)

	total int64
	inode uint64
	file  *os.File // of inode, or nil
}

func (r *dataReader) read(ctx context.Context, e Extent) error {
	if r.file == nil || r.inode != e.Inode {
		r.closeFile()
		fd, err := fstree.OpenInode(r.subvolume, r.info.ID, e.Inode, 0, unix.O_RDONLY)
		if errors.Is(err, unix.ENOENT) { // an unlinked file
			return nil
		}
		if err != nil {
			return fmt.Errorf("open inode %d: %w", e.Inode, err)
		}
		r.inode = e.Inode
		r.file = os.NewFile(uintptr(fd), fmt.Sprint("inode ", e.Inode))
	}
	defer unix.Fadvise(int(r.file.Fd()), e.Offset, e.Len, unix.FADV_DONTNEED) //nolint:errcheck // only a hint
	for at, end := e.Offset, e.Offset+e.Len; at < end; {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		n, err := r.file.ReadAt(r.buffer[:min(int64(len(r.buffer)), end-at)], at)
		at += int64(n)
		r.total += int64(n)
		r.progress(r.total)
		switch {
		case errors.Is(err, io.EOF): // the last extent ends after the file
			return nil
		case errors.Is(err, unix.EIO):
			path, err := FirstName(r.subvolume, e.Inode)
			if err != nil {
				return err
			}
			return &UnreadableError{Snapshot: r.info.UUID, Path: path, Offset: at}
		case err != nil:
			return err
		}
	}
	return nil
}

func (r *dataReader) closeFile() {
	if r.file != nil {
		_ = r.file.Close() // opened for reading
		r.file = nil
	}
}
