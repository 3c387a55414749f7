package backend

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// ReserveName is the file that holds the reserve. restic ignores unknown files at the top of a repository.
const ReserveName = "btrmesh-reserve"

// Space implements Disk.
func (d *Dir) Space(context.Context) (free, total int64, err error) {
	root, err := d.open()
	if err != nil {
		return 0, 0, err
	}
	defer root.Close() //nolint:errcheck // read-only descriptor
	return SpaceAt(d.path)
}

// SpaceAt returns the available and the total bytes of the file system that has a path.
func SpaceAt(path string) (free, total int64, err error) {
	var stat unix.Statfs_t
	if err := unix.Statfs(path, &stat); err != nil {
		return 0, 0, Classify(&os.PathError{Op: "statfs", Path: path, Err: err})
	}
	return int64(stat.Bavail * uint64(stat.Bsize)), int64(stat.Blocks * uint64(stat.Bsize)), nil
}

// Reserve implements Disk. It writes random bytes, because not every file system can preallocate, and some compress.
func (d *Dir) Reserve(ctx context.Context, size int64) error {
	return d.with(ctx, func(root *os.Root) error {
		if info, err := root.Stat(ReserveName); err == nil && info.Size() >= size {
			return nil
		}
		err := fillReserve(ctx, root, size)
		// A mount of object storage cannot append to a file.
		isWriteOnce := errors.Is(err, unix.EPERM) || errors.Is(err, unix.ESPIPE) || errors.Is(err, errors.ErrUnsupported)
		if !isWriteOnce {
			return err
		}
		if err := removeFile(root, ReserveName); err != nil {
			return err
		}
		return fillReserve(ctx, root, size)
	})
}

func fillReserve(ctx context.Context, root *os.Root, size int64) error {
	file, err := root.OpenFile(ReserveName, os.O_WRONLY|os.O_CREATE|unix.O_NONBLOCK, fileMode)
	if err != nil {
		return err
	}
	return errors.Join(extend(ctx, file, size), file.Close())
}

func extend(ctx context.Context, file *os.File, size int64) error {
	end, err := file.Seek(0, io.SeekEnd)
	if err != nil || end >= size {
		return err
	}
	if err := writePaced(ctx, file, rand.Reader, size-end); err != nil {
		return err
	}
	return file.Sync()
}

// Release implements Disk.
func (d *Dir) Release(ctx context.Context) error {
	return d.with(ctx, func(root *os.Root) error { return removeFile(root, ReserveName) })
}

// IsInMemory reports whether a path exists on a file system that a restart empties. That includes /dev.
func IsInMemory(path string) bool {
	var stat unix.Statfs_t
	return unix.Statfs(path, &stat) == nil && (stat.Type == unix.TMPFS_MAGIC || stat.Type == unix.RAMFS_MAGIC)
}

// HasID reports whether a path exists on the file system with an ID from statvfs(3). It compares only the first half,
// because the other differs between the subvolumes of a btrfs.
func HasID(path string, id uint64) bool {
	var stat unix.Statfs_t
	return unix.Statfs(path, &stat) == nil && uint32(stat.Fsid.Val[0]) == uint32(id)
}

// IsReadOnly reports whether a path exists on a file system that is mounted read-only.
func IsReadOnly(path string) bool {
	var stat unix.Statfs_t
	return unix.Statfs(path, &stat) == nil && stat.Flags&unix.ST_RDONLY != 0
}
