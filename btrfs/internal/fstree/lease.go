package fstree

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// The kernel refuses a read lease on a file that is open or mapped for writing, even by the kernel itself, as a loop
// device or an NFS server does. It refuses a write lease on a file that is open at all. While a lease lasts, an open(2)
// that conflicts with it waits, by default for up to 45 seconds.

// A program that saves a file has ClosePatience to close it.
const (
	ClosePatience = 3 * time.Second
	closePoll     = 10 * time.Millisecond
)

// LeasedFile is an open file with a lease.
type LeasedFile struct{ *os.File }

func setLease(file *os.File, kind int) error {
	if _, err := unix.FcntlInt(file.Fd(), unix.F_SETLEASE, kind); err != nil {
		return fmt.Errorf("take a lease, which requires CAP_LEASE and fs.leases-enable: %w", err)
	}
	return nil
}

// Lease takes a lease of the kind F_RDLCK or F_WRLCK, or closes the file. The error wraps EAGAIN if the file is in use.
func Lease(file *os.File, kind int) (LeasedFile, error) {
	if err := setLease(file, kind); err != nil {
		_ = file.Close() // nothing was written
		return LeasedFile{}, err
	}
	return LeasedFile{file}, nil
}

// LeaseNew takes a write lease on a file that was just created, or closes it. An indexer may have opened it already.
func LeaseNew(ctx context.Context, file *os.File) (LeasedFile, error) {
	err := AwaitClose(ctx, func() error { return setLease(file, unix.F_WRLCK) })
	if err == nil {
		return LeasedFile{file}, nil
	}
	_ = file.Close() // nothing was written
	if errors.Is(err, unix.EAGAIN) {
		err = ErrConcurrentChange
	}
	return LeasedFile{}, err
}

// AwaitClose repeats try while it fails with EAGAIN, for up to ClosePatience.
func AwaitClose(ctx context.Context, try func() error) error {
	for range ClosePatience / closePoll {
		if err := try(); !errors.Is(err, unix.EAGAIN) {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(closePoll):
		}
	}
	return unix.EAGAIN
}

// IsAwaited reports whether a program is waiting to write to a file with a read lease.
func (f LeasedFile) IsAwaited() bool {
	kind, err := unix.FcntlInt(f.Fd(), unix.F_GETLEASE, 0)
	return err != nil || kind != unix.F_RDLCK
}

// Close ends the lease explicitly, because a child process that is being started shares the descriptor.
func (f LeasedFile) Close() error {
	_ = setLease(f.File, unix.F_UNLCK) // it may have expired
	return f.File.Close()
}

// LeaseForReading opens a regular file and keeps writers out. The error wraps EAGAIN if it has one.
func (t Tree) LeaseForReading(h Handle) (LeasedFile, error) {
	file, err := t.OpenHandle(h, unix.O_RDONLY|unix.O_NOATIME|unix.O_NONBLOCK)
	if err != nil {
		return LeasedFile{}, err
	}
	return Lease(file, unix.F_RDLCK)
}

// StaysOpen reports whether a regular file is open for writing, and still is after ClosePatience.
func (t Tree) StaysOpen(ctx context.Context, h Handle) (bool, error) {
	err := AwaitClose(ctx, func() error {
		file, err := t.LeaseForReading(h)
		if err != nil {
			return err
		}
		return file.Close()
	})
	switch {
	case errors.Is(err, unix.EAGAIN):
		return true, nil
	case errors.Is(err, unix.ENOENT):
		return false, nil
	}
	return false, err
}

// FindOpenFile returns the inode number of a file that stays open for writing, or 0. The cost grows with the number
// of files. It calls count after each, and passes over those that isSkipped accepts.
func (t Tree) FindOpenFile(ctx context.Context, isSkipped func(number uint64) (bool, error), count func()) (uint64, error) {
	for it, err := range Search(t.Root, t.ID, Key{ID: RootInode}, Key{ID: LastFreeID}) {
		if err != nil {
			return 0, err
		}
		file := FullInodeOf(it)
		if !file.IsRegular() {
			continue
		}
		if ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		skip, err := isSkipped(file.Number)
		if err != nil {
			return 0, err
		}
		if skip {
			continue
		}
		isOpen, err := t.StaysOpen(ctx, file.Handle())
		if err != nil {
			return 0, t.FailAt("open", file.Number, "", err)
		}
		if isOpen {
			return file.Number, nil
		}
		count()
	}
	return 0, nil
}

// ErrConcurrentChange means that another process changed an entry during a revert.
var ErrConcurrentChange = errors.New("another process changed it during the revert")
