package inplace

import (
	"context"
	"errors"
	"maps"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
)

// Programs may write to a share while it is reverted. A revert therefore destroys the content of a file only under a
// lease, and only after it has found that content in a saved snapshot.

// reverter holds the state that lasts across the plans of one revert.
type reverter struct {
	RevertRequest
	pool  *Pool
	trees revertTrees

	saved     []savedTree              // oldest first; the share itself if the request has no snapshot
	busy      map[uint64]bool          // live files that are replaced instead of rewritten, because they are being read or executed
	rewritten map[fstree.Handle]uint64 // live files that have already got the content of an inode in To
	progress  revertProgress
}

// savedTree is an open snapshot of the share.
type savedTree struct {
	fstree.Tree
	info btrfs.Subvolume
}

func (r *reverter) newestSaved() savedTree { return r.saved[len(r.saved)-1] }

// addSaved opens a snapshot of the share.
func (r *reverter) addSaved(snapshot btrfs.UUID) error {
	root, info, err := r.pool.OpenReadOnly(snapshot)
	if err != nil {
		return err
	}
	r.saved = append(r.saved, savedTree{fstree.Tree{Root: root, ID: info.ID}, info})
	if info.ParentUUID != r.Share.UUID {
		return errors.New("the saved state is not a snapshot of the share")
	}
	return nil
}

// saveAgain has the caller take another snapshot.
func (r *reverter) saveAgain() error {
	if r.SaveAgain == nil {
		return fstree.ErrConcurrentChange
	}
	snapshot, err := r.SaveAgain()
	if err != nil {
		return err
	}
	if err := r.addSaved(snapshot); err != nil {
		return err
	}
	return btrfs.SyncFS(r.trees.share.Root) // see isSaved
}

func (r *reverter) close() {
	for _, saved := range r.saved {
		if saved.Tree != r.trees.share {
			_ = saved.Root.Close() // opened for reading
		}
	}
	r.trees.close()
}

// isSaved reports whether the newest snapshot has the content and extended attributes of a live file.
//
// Equal times prove nothing, because a snapshot can have the time of a write without its data. But the file system
// was flushed after the snapshot, so the extents show such a write.
func (r *reverter) isSaved(ctx context.Context, file fstree.LeasedFile) (bool, error) {
	var st unix.Stat_t
	if err := unix.Fstat(int(file.Fd()), &st); err != nil {
		return false, err
	}
	both := revertTrees{live: r.trees.share, to: r.newestSaved().Tree, blockSize: r.trees.blockSize}
	saved, err := both.to.FindInode(st.Ino)
	if err != nil {
		return false, err
	}
	if !saved.IsRegular() || saved.Size != uint64(st.Size) || saved.Times[1] != st.Mtim {
		return false, nil
	}
	// The revert itself changes this time, when it unlocks the file or changes one of its names.
	if !saved.Ctime.Equal(time.Unix(st.Ctim.Unix())) {
		if err := unix.Fdatasync(int(file.Fd())); err != nil {
			return false, err
		}
		have, want, err := both.xattrsOfBoth(saved.Number, saved.Number)
		if err != nil || !maps.Equal(have, want) {
			return false, err
		}
	}
	return both.hasDataOf(ctx, file.File, saved, saved)
}

// hasDataOf reports whether a live file has the data of an inode of its size in t.to. Unlike sameData, it does not open the
// live file again, which would wait for the lease.
func (t revertTrees) hasDataOf(ctx context.Context, file *os.File, live, to fstree.FullInode) (bool, error) {
	have, err := t.live.DataExtents(live, t.blockSize)
	if err != nil {
		return false, err
	}
	want, err := t.to.DataExtents(to, t.blockSize)
	if err != nil {
		return false, err
	}
	ranges, _ := fstree.UnsharedRanges(have, want)
	if len(ranges) == 0 {
		return true, nil
	}
	other, err := t.to.OpenHandle(to.Handle(), unix.O_RDONLY|unix.O_NOATIME)
	if err != nil {
		return false, err
	}
	defer other.Close() //nolint:errcheck // opened for reading
	return sameRanges(ctx, file, other, ranges)
}

// openForRewrite opens a live file, keeps other programs out, and makes sure that its content is saved.
func (r *reverter) openForRewrite(ctx context.Context, h fstree.Handle) (fstree.LeasedFile, error) {
	for {
		file, err := r.leaseForWriting(ctx, h)
		if err != nil {
			return fstree.LeasedFile{}, err
		}
		isSaved, err := r.ensureSaved(ctx, file)
		if err == nil && isSaved {
			return file, nil
		}
		_ = file.Close() // nothing was written
		if err != nil {
			return fstree.LeasedFile{}, err
		}
	}
}

// ensureSaved saves the share again if a file has changed. It returns false if that has outlasted the lease, and a
// program has changed the file once more.
func (r *reverter) ensureSaved(ctx context.Context, file fstree.LeasedFile) (bool, error) {
	if isSaved, err := r.isSaved(ctx, file); err != nil || isSaved {
		return isSaved, err
	}
	if err := r.saveAgain(); err != nil {
		return false, err
	}
	return r.isSaved(ctx, file)
}

// leaseForWriting opens a live file that no program has open. It returns errBusy if one is reading or executing it,
// and errNewer if one has replaced or deleted it.
func (r *reverter) leaseForWriting(ctx context.Context, h fstree.Handle) (fstree.LeasedFile, error) {
	const attempts = 5 // a refused lease does not tell a reader from a writer that has just come and gone
	share := r.trees.share
	for range attempts {
		file, err := share.OpenHandle(h, unix.O_RDWR|unix.O_NOATIME)
		if errors.Is(err, unix.ETXTBSY) {
			break
		}
		if errors.Is(err, unix.ENOENT) {
			return fstree.LeasedFile{}, errNewer
		}
		if err != nil {
			return fstree.LeasedFile{}, err
		}
		if leased, err := fstree.Lease(file, unix.F_WRLCK); !errors.Is(err, unix.EAGAIN) {
			return leased, err
		}
		isOpen, err := share.StaysOpen(ctx, h)
		if err != nil {
			return fstree.LeasedFile{}, err
		}
		if isOpen {
			return fstree.LeasedFile{}, btrfs.NewInUseError(share, r.Share.Name, h.Number, fstree.WritersOf(ctx, share.Root, h.Number))
		}
	}
	return fstree.LeasedFile{}, errBusy
}

// unlinkSaved removes a name of the live inode h. It returns errNewer if a program has saved another file under that
// name, or if the file's content would be lost.
func (r *reverter) unlinkSaved(ctx context.Context, dir *os.File, name string, h fstree.Handle) error {
	st, err := statEntry(dir, name)
	if err != nil {
		return err
	}
	if st.Ino != h.Number {
		return errNewer
	}
	if losesContent := st.Mode&unix.S_IFMT == unix.S_IFREG && st.Nlink == 1; !losesContent {
		return unlinkUnless(dir, name, func(found uint64) bool { return found != h.Number })
	}
	file, err := r.trees.share.LeaseForReading(h)
	if errors.Is(err, unix.EAGAIN) {
		return errNewer
	}
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	isSaved, err := r.isSaved(ctx, file)
	if err != nil {
		return err
	}
	if !isSaved {
		return errNewer
	}
	return unlinkUnless(dir, name, func(found uint64) bool { return found != h.Number || file.IsAwaited() })
}

// unlinkUnless removes a name, or returns errNewer if isNewer holds for its inode number. It renames the file first,
// so that no program can open or replace it between the check and the removal.
func unlinkUnless(dir *os.File, name string, isNewer func(number uint64) bool) error {
	aside := temporaryName()
	err := renameEntry(dir, name, aside)
	if errors.Is(err, unix.EDQUOT) || errors.Is(err, unix.ENOSPC) { // then no program can save a file either
		return unix.Unlinkat(int(dir.Fd()), name, 0)
	}
	if err != nil {
		return err
	}
	st, err := statEntry(dir, aside)
	if err != nil {
		return err
	}
	if !isNewer(st.Ino) {
		return unix.Unlinkat(int(dir.Fd()), aside, 0)
	}
	if err := renameEntry(dir, aside, name); err != nil {
		return err
	}
	return errNewer
}

func statEntry(dir *os.File, name string) (st unix.Stat_t, err error) {
	err = unix.Fstatat(int(dir.Fd()), name, &st, unix.AT_SYMLINK_NOFOLLOW)
	return st, err
}

func renameEntry(dir *os.File, from, to string) error {
	return unix.Renameat2(int(dir.Fd()), from, int(dir.Fd()), to, unix.RENAME_NOREPLACE)
}
