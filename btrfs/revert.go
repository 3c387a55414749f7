package btrfs

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// RevertRequest asks to make a live subvolume equal to a read-only one, in place.
type RevertRequest struct {
	Share Share
	To    UUID // local UUID of a read-only subvolume on the same file system, taken or received

	// Keep has the paths, relative to the share, of the nested subvolumes that belong to To's state.
	// A directory at such a path is emptied, but not removed if To has nothing there. The live
	// share's nested subvolumes stay whether or not they are listed.
	Keep []string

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
	Path string // of the nested subvolume, relative to the share
}

// Error implements error.
func (e *NestedConflictError) Error() string {
	return fmt.Sprintf("the snapshot has other data at the path of the nested subvolume %q", e.Path)
}

// RootFileSystemError reports that a share is the root file system of the running system.
type RootFileSystemError struct{ Share string }

// Error implements error.
func (e *RootFileSystemError) Error() string {
	return e.Share + " is the root file system of the running system"
}

// PlanRevert returns the changes that [Pool.Revert] would make, or its reason to refuse. It changes
// nothing, and accepts a frozen share or another read-only subvolume.
func (p *Pool) PlanRevert(ctx context.Context, r RevertRequest) (_ Reversion, err error) {
	defer wrapError("plan revert of", r.Share.Name, &err)
	trees, err := p.openRevertTrees(r)
	if err != nil {
		return Reversion{}, err
	}
	defer trees.close()
	plan, err := p.planRevert(ctx, trees, r.Keep, nil)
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
// it can. After an interruption, the same request finishes the job. Revert does not look for other
// writers; see [Pool.CheckIdle].
//
// Nested subvolumes, mount points and the directories that lead to them stay in place. If the snapshot has
// other data at such a path, Revert changes nothing and returns a [*NestedConflictError], or EBUSY for a
// mount point.
//
// A received snapshot does not know the flags of chattr(1), so files keep the ones they have. The exception
// is +C, which must match the snapshot's file for a reflink. Likewise, files with equal content keep their holes.
//
// If the subvolumes have a common ancestor, Revert reads only the tree leaves written since, and the
// directories and extent lists that changed. Otherwise it reads all metadata. It reads file data only to
// compare files of equal size that do not share their extents.
func (p *Pool) Revert(ctx context.Context, r RevertRequest) (_ Reversion, err error) {
	defer wrapError("revert", r.Share.Name, &err)
	trees, err := p.openRevertTrees(r)
	if err != nil {
		return Reversion{}, err
	}
	defer trees.close()
	if trees.liveInfo.ReadOnly {
		return Reversion{}, unix.EROFS
	}
	running := map[uint64]bool{}
	plan, err := p.planRevert(ctx, trees, r.Keep, running)
	if err != nil {
		return Reversion{}, err
	}
	changes := plan.Reversion
	progress := &revertProgress{report: r.Progress}
	for {
		err := plan.apply(ctx, progress, running)
		if err == nil {
			return changes, SyncFS(trees.live.root)
		}
		if !errors.Is(err, errRunning) {
			return Reversion{}, err
		}
		plan, err = p.planRevert(ctx, trees, r.Keep, running)
		if err != nil {
			return Reversion{}, err
		}
	}
}

// revertTrees holds the two subvolumes of a revert.
type revertTrees struct {
	live, to         fileTree
	liveInfo, toInfo Subvolume
	blockSize        uint64
}

func (p *Pool) openRevertTrees(r RevertRequest) (revertTrees, error) {
	fs, err := readFSInfo(p.dir)
	if err != nil {
		return revertTrees{}, err
	}
	live, err := p.openKnown(r.Share.ID, r.Share.UUID)
	if err != nil {
		return revertTrees{}, err
	}
	liveInfo, err := Info(live)
	if err != nil {
		return revertTrees{}, errors.Join(err, live.Close())
	}
	to, toInfo, err := p.openReadOnly(r.To)
	if err != nil {
		return revertTrees{}, errors.Join(err, live.Close())
	}
	return revertTrees{
		live: fileTree{live, liveInfo.ID}, to: fileTree{to, toInfo.ID},
		liveInfo: liveInfo, toInfo: toInfo, blockSize: uint64(fs.sectorSize),
	}, nil
}

func (t revertTrees) isToReceived() bool { return !t.toInfo.ReceivedUUID.IsZero() }

func (t revertTrees) close() {
	_ = t.live.root.Close() // opened for reading
	_ = t.to.root.Close()   // opened for reading
}
