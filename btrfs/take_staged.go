package btrfs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/sys"
)

// Two kinds of share need a snapshot that is writable at first. That of the top is trimmed, so that it has neither the files of
// btrmesh nor a trace of the other subvolumes. That of a received archive would otherwise inherit its received UUID.

// ctimeResolution is a bound on how far the coarse clock of inode times lags.
const ctimeResolution = 20 * time.Millisecond

// isTrimmed reports whether s is a snapshot of a top. RTransID and RTime then mark the end of its trimming.
func (s Subvolume) isTrimmed() bool {
	return s.ReceivedUUID.IsZero() && s.STransID != 0 && s.STransID == s.OTransID
}

// isUntouched reports whether nothing has been written to a snapshot since it was complete.
func (s Subvolume) isUntouched() bool {
	return s.CTransID <= s.OTransID || (s.isTrimmed() && s.CTransID <= s.RTransID)
}

// createStaged creates the read-only snapshot entry in dir. It is prepared under a name that no listing accepts, and the
// next call deletes what a crash has left there. It returns EEXIST if entry exists.
func (p *Pool) createStaged(ctx context.Context, dir *os.File, entry string, src *os.File, share Share) error {
	staged := privateSnapshotName(share.UUID.String(), "staged")
	if err := p.discardStaged(dir, staged); err != nil {
		return err
	}
	if err := CreateSnapshot(dir, staged, src, false); err != nil {
		return err
	}
	err := seal(ctx, dir, staged, share)
	if err == nil {
		err = os.NewSyscallError("rename", unix.Renameat2(int(dir.Fd()), staged, int(dir.Fd()), entry, unix.RENAME_NOREPLACE))
	}
	if err != nil {
		return errors.Join(err, p.discardStaged(dir, staged))
	}
	return Sync(dir)
}

func (p *Pool) discardStaged(dir *os.File, name string) error {
	info, err := InfoBeneath(dir, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return p.DeleteByID(info.ID)
}

// seal completes a writable snapshot of share, and makes it read-only.
func seal(ctx context.Context, dir *os.File, name string, share Share) error {
	snapshot, err := sys.Subdir(dir, name)
	if err != nil {
		return err
	}
	defer snapshot.Close() //nolint:errcheck // opened for reading
	if share.Top {
		if err := trim(ctx, snapshot); err != nil {
			return fmt.Errorf("leave out the files of btrmesh: %w", err)
		}
	}
	return SetReadOnly(snapshot, true)
}

// trim removes the private entries and the stubs from a writable snapshot of the top, and marks it as trimmed.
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
		err := removeUnnoticed(ctx, snapshot, at)
		if isInLockedDir := errors.Is(err, unix.EPERM); err != nil && !isInLockedDir { // a stub that stays is an empty directory
			return err
		}
	}
	info, err := Info(snapshot)
	if err != nil {
		return err
	}
	_, err = SetReceived(snapshot, UUID{}, info.OTransID, time.Time{})
	return err
}

// removeUnnoticed removes a tree from a snapshot, and keeps the times of the directory around it.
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
	if err := removeTree(ctx, dir, path.Base(at)); err != nil {
		return fmt.Errorf("remove %q: %w", at, err)
	}
	return unix.UtimesNanoAt(int(dir.Fd()), ".", []unix.Timespec{before.Atim, before.Mtim}, 0)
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
