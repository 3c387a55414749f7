package inplace

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
)

const (
	recentAge      = time.Minute // before the start of a conversion
	maxRecentFiles = 256
	maxLeaseAge    = 30 * time.Second // the kernel may break an older lease
)

// recentFiles holds leases on the copies of the files that programs are working on. A program that opens one after the
// swap waits until it has the late changes. It would otherwise append to an old version, and the two would conflict.
type recentFiles struct {
	originals []fstree.Handle
	leases    map[uint64]fstree.LeasedFile // by inode number in the new subvolume
	since     time.Time
}

// hold leases the copies of the most recently changed files. No program can have reached them yet.
func (r *recentFiles) hold(share fstree.Tree, files []fstree.FolderEntry) error {
	slices.SortFunc(files, func(a, b fstree.FolderEntry) int { return b.Ctime.Compare(a.Ctime) })
	r.leases = map[uint64]fstree.LeasedFile{}
	r.since = time.Now()
	for _, original := range files[:min(len(files), maxRecentFiles)] {
		if original.Flags&fstree.LockFlags != 0 {
			continue
		}
		copied, err := share.InodeAt(original.Path)
		if err != nil {
			return err
		}
		file, err := leaseExclusively(share, copied.Handle())
		if err != nil {
			return share.FailAt("open", copied.Number, "", err)
		}
		r.leases[copied.Number] = file
		r.originals = append(r.originals, original.Handle())
	}
	return nil
}

// leaseExclusively opens a regular file for writing and keeps all other programs out. The error wraps EAGAIN if one has it open.
func leaseExclusively(t fstree.Tree, h fstree.Handle) (fstree.LeasedFile, error) {
	file, err := t.OpenHandle(h, unix.O_RDWR|unix.O_NOATIME|unix.O_NONBLOCK)
	if err != nil {
		return fstree.LeasedFile{}, err
	}
	return fstree.Lease(file, unix.F_WRLCK)
}

// awaitWriters gives the programs that are saving the original files a moment to finish.
func (r *recentFiles) awaitWriters(ctx context.Context, outer fstree.Tree) error {
	for _, h := range r.originals {
		if isOpen, err := outer.StaysOpen(ctx, h); err != nil || isOpen {
			return err
		}
	}
	return nil
}

// take hands the lease of a file over to the caller, if there is one that still holds.
func (r *recentFiles) take(number uint64) (fstree.LeasedFile, bool) {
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
