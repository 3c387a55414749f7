package inplace

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/ignore"
)

// RevertRequest asks to make a live subvolume equal to a read-only one, in place.
type RevertRequest struct {
	Share btrfs.Share
	To    btrfs.UUID // local UUID of a read-only subvolume on the same file system, taken or received

	// From, unless it is empty, is the directory of To that the share is made equal to. It excludes Folder. If To has no
	// such directory, the error wraps [ErrNoFolder].
	From string
	// Moved, if not nil, has the paths in the share at which a directory of To has become a nested subvolume. They are
	// passed over. If To has any of them, all metadata is read.
	Moved *btrfs.Directories

	// Keep has the paths, relative to the share, of the nested subvolumes that belong to To's state.
	// A directory at such a path is emptied, but not removed if To has nothing there. The live
	// share's nested subvolumes stay whether or not they are listed.
	Keep []string
	// Ignored is the filter with which To was copied. Live files that it leaves out stay as they are. All metadata is then
	// read, and a file that differs and has hard links gets a new inode.
	Ignored ignore.Filter
	// Gaps has the files, relative to the share, that To lacks because they were unreadable. Live files there stay as they are. In
	// a folder with unnamed ones, so does every regular file that To lacks. All metadata is then read.
	Gaps btrfs.Gaps
	// KeepsReadable leaves the live files that To lacks and that are certainly not encrypted, except in recycle bins. It excludes
	// Folder. All metadata is then read, and the start of each new file.
	KeepsReadable bool

	// Folder, unless it is empty, limits the revert to the directory at this path in the share. Missing directories above
	// it are created. A file that differs and has a hard link outside gets a new inode. All metadata of the folder is read.
	Folder string
	// MayRemoveFolder accepts that To has no directory at that path. Otherwise the error wraps [ErrNoFolder].
	MayRemoveFolder bool

	// Saved is the local UUID of a snapshot that was just taken of the share. Revert then plans from that snapshot, so
	// the files that programs add afterwards stay, and it destroys no file content that the snapshot lacks. Without
	// it, Revert discards whatever it finds. PlanRevert ignores this and the next two fields.
	Saved btrfs.UUID
	// SaveAgain takes another snapshot, when a program has changed something that Revert must overwrite. It must limit
	// their number by returning an error. If it is nil, Revert fails instead.
	SaveAgain func() (btrfs.UUID, error)
	// Left, if not nil, receives each path that Revert leaves as it is, because a program has saved or deleted a file
	// there meanwhile. It may receive a path more than once.
	Left func(path string)

	// Verify makes PlanRevert read the data that would be restored. The error wraps EIO if some is damaged.
	Verify bool

	// Progress, if not nil, reports the steps that are done. It is called on the caller's goroutine.
	Progress func(done, total int64)
}

// Reversion counts the changes of a revert. A file is any name that is not a directory.
type Reversion struct {
	Restored int64 // files that the share lacked
	Replaced int64 // files whose content, type, links or attributes differed
	Removed  int64 // files that the snapshot lacks

	Directories int64 // created, removed, moved or given other attributes
	Bytes       int64 // size of the files whose content is restored
	NeedBytes   int64 // estimate of the new space that is needed
}

// NestedConflictError reports that a revert would have to move or delete a nested subvolume, because
// the snapshot has other data at its path.
type NestedConflictError struct {
	Path     string // of the nested subvolume, relative to the share
	IsFolder bool   // the subvolume exists, and that data is a directory; see [RevertRequest.Moved]
}

// Error implements error.
func (e *NestedConflictError) Error() string {
	return fmt.Sprintf("the snapshot has other data at the path of the nested subvolume %q", e.Path)
}

// PlanRevert returns the changes that [Pool.Revert] would make, or its reason to refuse. It changes
// nothing, and accepts a frozen share or another read-only subvolume.
func (p *Pool) PlanRevert(ctx context.Context, r RevertRequest) (_ Reversion, err error) {
	defer sys.WrapError("plan revert of", r.Share.Name, &err)
	trees, err := p.openRevertTrees(r)
	if err != nil {
		return Reversion{}, err
	}
	defer trees.close()
	plan, err := p.planRevert(ctx, trees, r, nil)
	if err != nil {
		return Reversion{}, err
	}
	if r.Verify {
		if err := plan.verify(ctx, r.Progress); err != nil {
			return Reversion{}, err
		}
	}
	return plan.Reversion, nil
}

// Revert makes a writable share equal to a read-only subvolume, restores data with reflinks, and flushes
// the file system. It leaves unchanged files alone, and keeps the inodes of changed and renamed ones where
// it can. After an interruption, the same request with a new [RevertRequest.Saved] finishes the job.
// A program that is reading or executing a changed file keeps that version. Revert needs CAP_LEASE.
//
// Nested subvolumes, mount points and the directories that lead to them stay in place. If the snapshot has
// other data at such a path, Revert changes nothing and returns a [*NestedConflictError], or EBUSY for a
// mount point.
//
// If a received snapshot has saved no flags of chattr(1), files keep the ones they have, and new files inherit
// +C from their directory. Data is copied where +C rules out a reflink. Files with equal content keep their holes.
//
// If the subvolumes have a common ancestor, Revert reads only the tree leaves written since, and the
// directories and extent lists that changed. Otherwise it reads all metadata. It reads file data only to
// compare files of equal size that do not share their extents.
func (p *Pool) Revert(ctx context.Context, r RevertRequest) (_ Reversion, err error) {
	defer sys.WrapError("revert", r.Share.Name, &err)
	trees, err := p.openRevertTrees(r)
	if err != nil {
		return Reversion{}, err
	}
	job := &reverter{
		RevertRequest: r, pool: p, trees: trees,
		busy: map[uint64]bool{}, rewritten: map[fstree.Handle]uint64{}, progress: revertProgress{report: r.Progress},
	}
	defer job.close()
	if trees.liveInfo.ReadOnly {
		return Reversion{}, unix.EROFS
	}
	if r.Saved.IsZero() {
		job.saved = []savedTree{{trees.live, trees.liveInfo}}
	} else if err := job.addSaved(r.Saved); err != nil {
		return Reversion{}, err
	}
	return job.run(ctx)
}

// run applies plans until one succeeds, and returns the changes of the first.
func (r *reverter) run(ctx context.Context) (Reversion, error) {
	base := r.newestSaved()
	plan, err := r.planFrom(ctx, base)
	if err != nil {
		return Reversion{}, err
	}
	changes := plan.Reversion
	for {
		switch err := plan.apply(ctx, r); {
		case err == nil:
			return changes, btrfs.SyncFS(r.trees.share.Root)
		case errors.Is(err, errBusy):
		case isOutdatedPlan(err) && r.SaveAgain != nil:
			if saveErr := r.saveAgain(); saveErr != nil {
				return Reversion{}, fmt.Errorf("%w; %w", err, saveErr)
			}
			base = r.newestSaved()
			clear(r.rewritten)
		default:
			return Reversion{}, err
		}
		plan, err = r.planFrom(ctx, base)
		if err != nil {
			return Reversion{}, err
		}
	}
}

// planFrom returns a plan for the share, as it was in one of its snapshots. The two have the same inodes.
func (r *reverter) planFrom(ctx context.Context, base savedTree) (*revertPlan, error) {
	then := r.trees
	then.live = base.Tree
	then.liveInfo = base.info
	plan, err := r.pool.planRevert(ctx, then, r.RevertRequest, r.busy)
	if err != nil {
		return nil, err
	}
	plan.revertTrees = r.trees
	return plan, nil
}

// isOutdatedPlan reports whether a step failed because a program has changed the names that it relies on.
func isOutdatedPlan(err error) bool {
	return errors.Is(err, fstree.ErrConcurrentChange) || errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EEXIST)
}

// revertTrees holds the subvolumes of a revert.
type revertTrees struct {
	share            fstree.Tree
	live, to         fstree.Tree // live is share, or a snapshot of it while a plan is made
	liveInfo, toInfo btrfs.Subvolume
	blockSize        uint64
	toDir            uint64 // the directory of to that live is made equal to; zero for its top

	toFlags map[uint64]btrfs.InodeFlags // that to has saved, by inode; nil if it has never had any
}

func (p *Pool) openRevertTrees(r RevertRequest) (revertTrees, error) {
	blockSize, err := p.BlockSize()
	if err != nil {
		return revertTrees{}, err
	}
	live, err := p.OpenKnown(r.Share.ID, r.Share.UUID)
	if err != nil {
		return revertTrees{}, err
	}
	liveInfo, err := btrfs.Info(live)
	if err != nil {
		return revertTrees{}, errors.Join(err, live.Close())
	}
	to, toInfo, err := p.OpenReadOnly(r.To)
	if err != nil {
		return revertTrees{}, errors.Join(err, live.Close())
	}
	trees := revertTrees{
		share: fstree.Tree{Root: live, ID: liveInfo.ID}, live: fstree.Tree{Root: live, ID: liveInfo.ID}, to: fstree.Tree{Root: to, ID: toInfo.ID},
		liveInfo: liveInfo, toInfo: toInfo, blockSize: blockSize,
	}
	trees.toFlags, err = trees.to.SavedFlags()
	if err != nil {
		trees.close()
		return revertTrees{}, err
	}
	if r.From == "" {
		return trees, nil
	}
	if err := trees.startAt(r.From); err != nil {
		trees.close()
		return revertTrees{}, err
	}
	return trees, nil
}

func (t revertTrees) isToReceived() bool { return !t.toInfo.ReceivedUUID.IsZero() }

func (t revertTrees) close() {
	_ = t.live.Root.Close() // opened for reading
	_ = t.to.Root.Close()   // opened for reading
}
