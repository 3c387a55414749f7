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

// Delete removes one snapshot of a replica. It returns [ErrNewest] for the newest intact
// snapshot on disk. A missing snapshot is not an error. Delete works on a full pool and with
// an exhausted quota. The space is reclaimed asynchronously.
//
// The kernel deletes a subvolume atomically, so readers never see a partial snapshot. A crash
// may leave the directory and its sidecar, which listings ignore and Sweep removes.
func (t *Target) Delete(ctx context.Context, replica Replica, snap Received) error {
	if err := t.delete(ctx, replica, snap, false); err != nil {
		return fmt.Errorf("delete %s of %s: %w", snap.Dir, replica.Share, err)
	}
	return nil
}

// DeleteAll removes all snapshots of a replica, including the newest. The replica must no
// longer be needed as a parent.
func (t *Target) DeleteAll(ctx context.Context, replica Replica) error {
	for _, snap := range replica.Snapshots {
		if err := t.delete(ctx, replica, snap, true); err != nil {
			return fmt.Errorf("delete replica of %s: %w", replica.Share, err)
		}
	}
	return nil
}

func (t *Target) delete(ctx context.Context, replica Replica, snap Received, newestToo bool) error {
	if err := t.lock(ctx); err != nil {
		return err
	}
	defer t.unlock()
	dir, err := t.openPlace(replica.place)
	if isAbsent(err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer release(dir)
	if !isSnapshotName(snap.Dir) || isRemnant(dir, snap.Dir) {
		return nil
	}
	onDisk := readReceived(dir, snap.Dir)
	if !onDisk.isSameCopy(&snap) {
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
	if err := moveLatestFrom(dir, snap.Dir); err != nil {
		t.log.Warn("latest not replaced", "dir", replica.Path, "error", err)
	}
	t.log.Info("snapshot deleted", "source", replica.SourceName, "share", replica.Share, "snapshot", snap.Snapshot.String())
	return nil
}

// moveLatestFrom points a latest symlink that names a deleted snapshot to the newest remaining
// one, or removes it if there is none. Sweep does the same after a crash.
func moveLatestFrom(replica *os.File, deleted string) error {
	if readLatest(replica) != deleted+"/"+dataName {
		return nil
	}
	remaining, err := readAll(replica)
	if err != nil {
		return err
	}
	if last := newest(remaining); last >= 0 {
		return setLatest(replica, remaining[last].Dir)
	}
	return discardEntry(replica, latestName, 0)
}

// isSnapshotName reports whether name can be an entry of a replica directory.
func isSnapshotName(name string) bool {
	return name != "" && name != "." && name != ".." && !strings.Contains(name, "/")
}

// checkSuperseded returns ErrNewest if snap is the snapshot that its replica must
// keep. It trusts only the disk. listed suggests where to find a newer intact
// snapshot, which saves reading the whole replica for each deletion.
func checkSuperseded(dir *os.File, snap Received, listed []Received) error {
	if i := newest(listed); i >= 0 {
		successor := readReceived(dir, listed[i].Dir)
		if successor.Problem == "" && commitOrder(&snap, &successor) < 0 {
			return nil
		}
	}
	all, err := readAll(dir)
	if i := newest(all); i >= 0 && all[i].Dir == snap.Dir {
		return ErrNewest
	}
	return err
}

// remove deletes a snapshot from its replica directory. It deletes the subvolume first,
// because data without a sidecar is an unidentified snapshot and must not be mistaken for an
// unfinished deletion.
func (t *Target) remove(replica *os.File, name string) error {
	dir, err := openDir(replica, name)
	if err != nil {
		return err
	}
	defer release(dir)
	data, err := dataEntry(dir)
	if err != nil {
		return err
	}
	if err := t.discard(dir, data); err != nil {
		return err
	}
	_, err = removeRemnant(replica, dir, name)
	return err
}

// removeRemnant removes the directory of a snapshot whose data is gone. It keeps a directory
// that contains unknown files.
func removeRemnant(replica, dir *os.File, name string) (removed bool, err error) {
	for _, entry := range []string{dataName, sidecarName} { // data can only be a link by now
		if err := discardEntry(dir, entry, 0); err != nil {
			return false, err
		}
	}
	err = discardEntry(replica, name, unix.AT_REMOVEDIR)
	if errors.Is(err, unix.ENOTEMPTY) {
		return false, nil
	}
	return err == nil, err
}

func isAbsent(err error) bool { return errors.Is(err, unix.ENOENT) }

// discard recursively removes the file, directory or subvolume name from dir. A missing entry
// is not an error. It works on a full file system, and with an exhausted quota if the pool has
// its reserve. The space is reclaimed asynchronously.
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
		// Deletion fails with EDQUOT if the reserve predates the exhausted quota. A writable subvolume
		// is then emptied first, which does not count against the quota.
		if err := t.deleteSubvolume(entry, sub.ID); !errors.Is(err, unix.EDQUOT) {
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

// deleteSubvolume deletes an open subvolume with those that are nested in it.
func (t *Target) deleteSubvolume(subvolume *os.File, id uint64) error {
	if _, err := btrfs.Unlock(subvolume); err != nil { // as in an assembly that was about to be published
		return err
	}
	err := t.pool.DeleteByID(id)
	if !errors.Is(err, unix.ENOTEMPTY) {
		return err
	}
	if err := t.discardNested(subvolume); err != nil {
		return err
	}
	return t.pool.DeleteByID(id)
}

func discardEntry(dir *os.File, name string, flags int) error {
	if err := unix.Unlinkat(int(dir.Fd()), name, flags); err != nil && !errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("discard %s: %w", name, err)
	}
	return nil
}
