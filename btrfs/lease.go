package btrfs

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

// A program that saves a file has closePatience to close it.
const (
	closePatience = 3 * time.Second
	closePoll     = 10 * time.Millisecond
)

// leasedFile is an open file with a lease.
type leasedFile struct{ *os.File }

func setLease(file *os.File, kind int) error {
	if _, err := unix.FcntlInt(file.Fd(), unix.F_SETLEASE, kind); err != nil {
		return fmt.Errorf("take a lease, which requires CAP_LEASE and fs.leases-enable: %w", err)
	}
	return nil
}

// lease takes a lease of the kind F_RDLCK or F_WRLCK, or closes the file. The error wraps EAGAIN if the file is in use.
func lease(file *os.File, kind int) (leasedFile, error) {
	if err := setLease(file, kind); err != nil {
		_ = file.Close() // nothing was written
		return leasedFile{}, err
	}
	return leasedFile{file}, nil
}

// leaseNew takes a write lease on a file that was just created, or closes it. An indexer may have opened it already.
func leaseNew(ctx context.Context, file *os.File) (leasedFile, error) {
	err := awaitClose(ctx, func() error { return setLease(file, unix.F_WRLCK) })
	if err == nil {
		return leasedFile{file}, nil
	}
	_ = file.Close() // nothing was written
	if errors.Is(err, unix.EAGAIN) {
		err = errConcurrentChange
	}
	return leasedFile{}, err
}

// awaitClose repeats try while it fails with EAGAIN, for up to closePatience.
func awaitClose(ctx context.Context, try func() error) error {
	for range closePatience / closePoll {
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

// isAwaited reports whether a program is waiting to write to a file with a read lease.
func (f leasedFile) isAwaited() bool {
	kind, err := unix.FcntlInt(f.Fd(), unix.F_GETLEASE, 0)
	return err != nil || kind != unix.F_RDLCK
}

// Close ends the lease explicitly, because a child process that is being started shares the descriptor.
func (f leasedFile) Close() error {
	_ = setLease(f.File, unix.F_UNLCK) // it may have expired
	return f.File.Close()
}

// leaseForReading opens a regular file and keeps writers out. The error wraps EAGAIN if it has one.
func (t fileTree) leaseForReading(h handle) (leasedFile, error) {
	file, err := t.openHandle(h, unix.O_RDONLY|unix.O_NOATIME|unix.O_NONBLOCK)
	if err != nil {
		return leasedFile{}, err
	}
	return lease(file, unix.F_RDLCK)
}

// staysOpen reports whether a regular file is open for writing, and still is after closePatience.
func (t fileTree) staysOpen(ctx context.Context, h handle) (bool, error) {
	err := awaitClose(ctx, func() error {
		file, err := t.leaseForReading(h)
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

// findOpenFile returns the inode number of a file that stays open for writing, or 0. The cost grows with the number
// of files. It calls count after each.
func (t fileTree) findOpenFile(ctx context.Context, count func()) (uint64, error) {
	for it, err := range search(t.root, t.id, key{id: rootInode}, key{id: lastFreeID}) {
		if err != nil {
			return 0, err
		}
		file := fullInodeOf(it)
		if !file.isRegular() {
			continue
		}
		if ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		isOpen, err := t.staysOpen(ctx, file.handle())
		if err != nil {
			return 0, t.failAt("open", file.number, "", err)
		}
		if isOpen {
			return file.number, nil
		}
		count()
	}
	return 0, nil
}
