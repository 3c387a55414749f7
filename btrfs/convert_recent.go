package btrfs

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

const (
	recentAge      = time.Minute // before the start of a conversion
	maxRecentFiles = 256
	maxLeaseAge    = 30 * time.Second // the kernel may break an older lease
)

// recentFiles holds leases on the copies of the files that programs are working on. A program that opens one after the
// swap waits until it has the late changes. It would otherwise append to an old version, and the two would conflict.
type recentFiles struct {
	originals []handle
	leases    map[uint64]leasedFile // by inode number in the new subvolume
	since     time.Time
}

// hold leases the copies of the most recently changed files. No program can have reached them yet.
func (r *recentFiles) hold(share fileTree, files []folderEntry) error {
	slices.SortFunc(files, func(a, b folderEntry) int { return b.ctime.Compare(a.ctime) })
	r.leases = map[uint64]leasedFile{}
	r.since = time.Now()
	for _, original := range files[:min(len(files), maxRecentFiles)] {
		if original.flags&lockFlags != 0 {
			continue
		}
		copied, err := share.inodeAt(original.path)
		if err != nil {
			return err
		}
		file, err := share.leaseExclusively(copied.handle())
		if err != nil {
			return share.failAt("open", copied.number, "", err)
		}
		r.leases[copied.number] = file
		r.originals = append(r.originals, original.handle())
	}
	return nil
}

// leaseExclusively opens a regular file for writing and keeps all other programs out. The error wraps EAGAIN if one has it open.
func (t fileTree) leaseExclusively(h handle) (leasedFile, error) {
	file, err := t.openHandle(h, unix.O_RDWR|unix.O_NOATIME|unix.O_NONBLOCK)
	if err != nil {
		return leasedFile{}, err
	}
	return lease(file, unix.F_WRLCK)
}

// awaitWriters gives the programs that are saving the original files a moment to finish.
func (r *recentFiles) awaitWriters(ctx context.Context, outer fileTree) error {
	for _, h := range r.originals {
		if isOpen, err := outer.staysOpen(ctx, h); err != nil || isOpen {
			return err
		}
	}
	return nil
}

// take hands the lease of a file over to the caller, if there is one that still holds.
func (r *recentFiles) take(number uint64) (leasedFile, bool) {
	if time.Since(r.since) > maxLeaseAge {
		r.releaseAll()
	}
	file, isHeld := r.leases[number]
	delete(r.leases, number)
	return file, isHeld
}

func (r *recentFiles) releaseAll() {
	for _, file := range r.leases {
		_ = file.Close() // nothing was written
	}
	clear(r.leases)
}
