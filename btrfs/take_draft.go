package btrfs

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/machine/rockstor"
)

// A draft is a snapshot that is writable at first. That of the top is trimmed, so that it has neither the files of btrmesh nor a
// trace of the other subvolumes. That of a share with unreadable files loses those. That of a received archive would otherwise
// inherit its received UUID.

// gapSealID is the STransID of a snapshot with gaps. That of another trimmed one is its OTransID.
const gapSealID = math.MaxUint64

// ctimeResolution is a bound on how far the coarse clock of inode times lags.
const ctimeResolution = 20 * time.Millisecond

// isTrimmed reports whether entries were removed from the draft of s. RTransID and RTime then mark the end of that.
func (s Subvolume) isTrimmed() bool {
	return s.ReceivedUUID.IsZero() && s.STransID != 0 && (s.STransID == s.OTransID || s.hasGaps())
}

func (s Subvolume) hasGaps() bool { return s.STransID == gapSealID }

// isUntouched reports whether nothing has been written to a snapshot since it was complete.
func (s Subvolume) isUntouched() bool {
	return s.CTransID <= s.OTransID || (s.isTrimmed() && s.CTransID <= s.RTransID)
}

// draftName is the name, among the snapshots of a share, of one that is being prepared.
func draftName(share UUID) string { return rockstor.PrivateName("draft-" + share.String()) }

// discardDraft deletes the draft that a failure or a crash has left in dir, if there is one.
func discardDraft(dir *os.File, share UUID) error {
	draft, err := sys.OpenBeneath(dir, draftName(share), unix.O_RDONLY|unix.O_DIRECTORY, 0)
	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	if err != nil {
		return sys.Fail("open", draftName(share), err)
	}
	defer draft.Close() //nolint:errcheck // opened for reading
	info, err := Info(draft)
	if err != nil {
		return err
	}
	if err := SetReadOnly(draft, false); err != nil {
		return err
	}
	if _, err := Unlock(draft); err != nil {
		return err
	}
	return DeleteByID(dir, info.ID)
}

// createFromDraft creates the read-only snapshot entry in site.dir, and sets job.Gaps. No listing accepts the name of the draft. It
// returns EEXIST if entry exists.
func createFromDraft(ctx context.Context, site snapshotSite, job *SnapshotJob, entry string) (err error) {
	name := draftName(job.Share.UUID)
	if err := CreateSnapshot(site.dir, name, site.share, false); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, discardDraft(site.dir, job.Share.UUID)) }()
	draft, err := sys.Subdir(site.dir, name)
	if err != nil {
		return sys.Fail("open", name, err)
	}
	defer draft.Close() //nolint:errcheck // opened for reading
	if err := prepareDraft(ctx, draft, job); err != nil {
		return err
	}
	if err := SetReadOnly(draft, true); err != nil {
		return err
	}
	if err := unix.Renameat2(int(site.dir.Fd()), name, int(site.dir.Fd()), entry, unix.RENAME_NOREPLACE); err != nil {
		return os.NewSyscallError("rename", err)
	}
	return Sync(site.dir)
}

// prepareDraft removes what the snapshot must lack, and notes that these changes are no tampering; see [IsAsMade].
func prepareDraft(ctx context.Context, draft *os.File, job *SnapshotJob) error {
	info, err := Info(draft)
	if err != nil {
		return err
	}
	tree := fstree.Tree{Root: draft, ID: info.ID}
	if err := unlockTop(tree); err != nil {
		return err
	}
	if job.Share.Top {
		if err := trim(ctx, draft); err != nil {
			return fmt.Errorf("leave out the files of btrmesh: %w", err)
		}
	}
	seal := info.OTransID
	if len(job.Suspects) > 0 {
		seal = gapSealID
		if job.Gaps, err = leaveOut(ctx, tree, job.Suspects); err != nil {
			return err
		}
	}
	_, err = SetReceived(draft, UUID{}, seal, time.Time{})
	return err
}

// unlockTop saves the flags of an immutable or append-only top directory as a copy does, because it could not be renamed.
func unlockTop(tree fstree.Tree) error {
	top, err := tree.NeedInode(fstree.RootInode)
	if err != nil || top.Flags&fstree.LockFlags == 0 {
		return err
	}
	if err := saveFlagsOf(tree, top); err != nil {
		return err
	}
	return NoteSavedFlags(tree.Root)
}

// trim removes the private entries and the stubs from a draft of the top.
func trim(ctx context.Context, snapshot *os.File) error {
	private, err := PrivateEntries(snapshot)
	if err != nil {
		return err
	}
	for _, name := range private {
		if err := removeUnnoticed(ctx, snapshot, name); err != nil {
			return err
		}
	}
	stubs, err := Stubs(ctx, snapshot)
	if err != nil {
		return err
	}
	for _, at := range stubs {
		if err := removeUnnoticed(ctx, snapshot, at); err != nil {
			return err
		}
	}
	return nil
}

// removeUnnoticed removes a tree from a snapshot, and keeps the times and flags of the directory around it.
func removeUnnoticed(ctx context.Context, snapshot *os.File, at string) error {
	dir, err := OpenBeneath(snapshot, path.Dir(at), unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	var before unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &before); err != nil {
		return err
	}
	return WhileUnlocked(dir, func() error {
		if err := removeTree(ctx, dir, path.Base(at)); err != nil {
			return fmt.Errorf("remove %q: %w", at, err)
		}
		return unix.UtimesNanoAt(int(dir.Fd()), ".", []unix.Timespec{before.Atim, before.Mtim}, 0)
	})
}

// removeTree removes an entry with everything below it. It cannot leave the snapshot, which has only stubs for subvolumes.
func removeTree(ctx context.Context, parent *os.File, name string) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err := unix.Unlinkat(int(parent.Fd()), name, 0); !errors.Is(err, unix.EISDIR) {
		return err
	}
	if err := unix.Unlinkat(int(parent.Fd()), name, unix.AT_REMOVEDIR); !errors.Is(err, unix.ENOTEMPTY) {
		return err
	}
	dir, err := OpenBeneath(parent, name, unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	entries, err := dir.Readdirnames(0)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if err := removeTree(ctx, dir, entry); err != nil {
			return err
		}
	}
	return unix.Unlinkat(int(parent.Fd()), name, unix.AT_REMOVEDIR)
}
