package receive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// Delete removes one snapshot of a replica. The newest sound one is kept: it
// fails with ErrNewest, judged by what is on disk. A snapshot that is not there
// is no error. It works on a full pool and where a quota is used up, for it is
// what frees them; the space comes back later.
//
// The kernel takes away a subvolume in one step, so a reader sees all of the
// snapshot or none. What is left of it then, a directory with a sidecar, is no
// snapshot to anybody: a crash leaves it to Sweep.
func (t *Target) Delete(ctx context.Context, replica Replica, snap Received) error {
	if err := t.delete(ctx, replica, snap, false); err != nil {
		return fmt.Errorf("delete %s of %s: %w", snap.Dir, replica.Share, err)
	}
	return nil
}

// DeleteAll removes a replica with all its snapshots: one that nobody builds on any more.
func (t *Target) DeleteAll(ctx context.Context, replica Replica) error {
	for _, snap := range replica.Snapshots {
		if err := t.delete(ctx, replica, snap, true); err != nil {
			return fmt.Errorf("delete replica of %s: %w", replica.Share, err)
		}
	}
	return nil
}

func (t *Target) delete(ctx context.Context, replica Replica, snap Received, newestToo bool) error {
	if err := t.take(ctx); err != nil {
		return err
	}
	defer t.give()
	dir, err := t.openPlace(replica.place)
	if isAbsent(err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer release(dir)
	if !isSnapshotName(snap.Dir) || isRest(dir, snap.Dir) {
		return nil
	}
	onDisk := readReceived(dir, snap.Dir)
	if onDisk.Snapshot != snap.Snapshot {
		return nil
	}
	if !newestToo {
		if err := checkSuperseded(dir, onDisk, replica.Snapshots); err != nil {
			return err
		}
	}
	if err := t.remove(dir, snap.Dir); err != nil {
		return err
	}
	t.log.Info("snapshot deleted", "source", replica.SourceName, "share", replica.Share, "snapshot", snap.Snapshot.String())
	return nil
}

// isSnapshotName reports whether name can be an entry of a replica directory.
func isSnapshotName(name string) bool {
	return name != "" && name != "." && name != ".." && !strings.Contains(name, "/")
}

// checkSuperseded returns ErrNewest if snap is the snapshot that its replica must
// keep. It trusts only the disk. listed suggests where to find a newer sound
// snapshot, which saves reading the whole replica for each deletion.
func checkSuperseded(dir *os.File, snap Received, listed []Received) error {
	if i := newest(listed); i >= 0 {
		successor := readReceived(dir, listed[i].Dir)
		if successor.Problem == "" && commitOrder(snap, successor) < 0 {
			return nil
		}
	}
	all, err := readAll(dir)
	if i := newest(all); i >= 0 && all[i].Dir == snap.Dir {
		return ErrNewest
	}
	return err
}

// remove takes a snapshot out of the directory of its replica, the subvolume
// first: data without its sidecar would be a snapshot that nobody knows, and must
// not be mistaken for one that is to go.
func (t *Target) remove(replica *os.File, name string) error {
	dir, err := openDir(replica, name)
	if err != nil {
		return err
	}
	defer release(dir)
	if err := t.discard(dir, dataName); err != nil {
		return err
	}
	_, err = removeRest(replica, dir, name)
	return err
}

// removeRest removes the directory of a snapshot whose data is gone. One that
// holds something that is not ours stays.
func removeRest(replica, dir *os.File, name string) (removed bool, err error) {
	if err := discardEntry(dir, sidecarName, 0); err != nil {
		return false, err
	}
	err = discardEntry(replica, name, unix.AT_REMOVEDIR)
	if errors.Is(err, unix.ENOTEMPTY) {
		return false, nil
	}
	return err == nil, err
}

func isAbsent(err error) bool { return errors.Is(err, unix.ENOENT) }

// discard removes the directory entry name in dir with all that is in it, be it
// a subvolume, a file, or a directory with subvolumes in it. A name that is not
// there is no error. It works on a full file system, and where a quota is used up as long
// as the pool has its reserve; the space comes back later.
func (t *Target) discard(dir *os.File, name string) error {
	entry, err := openDir(dir, name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case errors.Is(err, unix.ENOTDIR), errors.Is(err, unix.ELOOP):
		return discardEntry(dir, name, 0)
	case err != nil:
		return fmt.Errorf("discard %s: %w", name, err)
	}
	defer release(entry)
	sub, err := btrfs.Info(entry)
	isSubvolume := err == nil
	if isSubvolume {
		// Where the quota is used up, and the reserve older than it, a writable one is emptied
		// first: what that writes is not counted.
		if err := t.pool.DeleteByID(sub.ID); !errors.Is(err, unix.EDQUOT) {
			return err
		}
	} else if !errors.Is(err, btrfs.ErrNotSubvolume) {
		return err
	}
	names, err := entry.Readdirnames(-1)
	if err != nil {
		return fmt.Errorf("discard %s: %w", name, err)
	}
	for _, inside := range names {
		if err := t.discard(entry, inside); err != nil {
			return fmt.Errorf("discard %s: %w", name, err)
		}
	}
	if isSubvolume {
		return errors.Join(btrfs.SyncFS(entry), t.pool.DeleteByID(sub.ID))
	}
	return discardEntry(dir, name, unix.AT_REMOVEDIR)
}

func discardEntry(dir *os.File, name string, flags int) error {
	if err := unix.Unlinkat(int(dir.Fd()), name, flags); err != nil && !errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("discard %s: %w", name, err)
	}
	return nil
}
