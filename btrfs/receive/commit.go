package receive

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// commit makes a sealed snapshot visible, in this order:
//
//  1. Rewrite the sidecar if another snapshot was committed since it was synced.
//     After a crash up to here, the receive can resume from the newest checkpoint.
//  2. Remove the checkpoint so that it does not move into the replica. Until the
//     rename is durable, a crash leaves a staging directory that Sweep removes.
//  3. Rename the staging directory into replicas/ without replacing anything. Once
//     this is durable the snapshot is committed, even if it is never acknowledged.
//  4. Replace the latest symlink. An earlier crash leaves it pointing to the
//     previous snapshot, which still exists, until Sweep updates it.
//  5. Commit the transaction. Only then may success be reported. If this fails,
//     the file system turns read-only and the snapshot stays visible until the
//     next mount.
//
// before is the replica as it was when the run began.
func (r *run) commit(ctx context.Context, before Replica) (Received, error) {
	t := r.target
	if err := t.lock(ctx); err != nil {
		return Received{}, &interruptedError{err}
	}
	defer t.unlock()
	replica, found, err := r.findAgain(ctx, before)
	if err != nil {
		return Received{}, err
	}
	if got, err := r.conflict(replica); err != nil {
		return got, err
	}
	at, err := t.locate(ctx, replica, found, r.spec)
	if err != nil {
		return Received{}, err
	}
	if err := r.updateSidecar(replica); err != nil {
		return Received{}, err
	}
	return r.publish(at)
}

// findAgain returns before if no snapshot has been added to or removed from its directory,
// and otherwise reads the replica again.
func (r *run) findAgain(ctx context.Context, before Replica) (Replica, bool, error) {
	if len(before.Snapshots) > 0 && r.target.hasSameEntries(before) {
		return before, true, nil
	}
	return r.target.Find(ctx, r.spec.Source, r.spec.Share)
}

// hasSameEntries reports whether the replica's directory is readable and holds exactly the
// listed snapshots.
func (t *Target) hasSameEntries(replica Replica) bool {
	dir, err := t.openPlace(replica.place)
	if err != nil {
		return false
	}
	defer release(dir)
	names, err := subdirs(dir)
	isGone := func(s Received) bool {
		_, found := slices.BinarySearch(names, s.Dir)
		return !found
	}
	return err == nil && len(names) == len(replica.Snapshots) && !slices.ContainsFunc(replica.Snapshots, isGone)
}

// saveSidecar writes the sidecar. It becomes durable with the next sync.
func (r *run) saveSidecar(replica Replica) error {
	r.sidecar = r.spec.sidecar(r.bytes, nextCommitTime(replica.Snapshots, time.Now()))
	r.sidecar.Stubs = r.applied.Stubs
	r.sidecar.SizeBytes, r.sidecar.TotalBytes = r.size, replica.totalBytes()+r.bytes
	if !r.spec.Before.IsZero() {
		if err := r.sidecar.InsertInto(replica.Snapshots); err != nil {
			return err
		}
	}
	return writeSidecar(r.dir, &r.sidecar)
}

// updateSidecar rewrites the sidecar if another snapshot of the replica was committed after it
// was written.
func (r *run) updateSidecar(replica Replica) error {
	isInserted := !r.spec.Before.IsZero() // later commits do not change its position
	if isInserted && len(replica.Snapshots) == 0 {
		return fmt.Errorf("the replica was deleted: %w", ErrNoParent)
	}
	if isInserted || nextCommitTime(replica.Snapshots, r.sidecar.Received).Equal(r.sidecar.Received) {
		return nil
	}
	if err := r.target.discard(r.dir, sidecarName); err != nil {
		return err
	}
	return errors.Join(r.saveSidecar(replica), r.target.pool.SyncFS())
}

// nextCommitTime returns now, or a time just after the last snapshot if the clock went
// backwards. Commit order must not depend on the clock.
func nextCommitTime(snapshots []Received, now time.Time) time.Time {
	for _, s := range snapshots {
		if !now.After(s.Received) {
			now = s.Received.Add(time.Microsecond)
		}
	}
	return now
}

// publish does steps 2 to 5 of commit.
func (r *run) publish(at place) (Received, error) {
	share, err := r.target.makePlace(at)
	if err != nil {
		return Received{}, err
	}
	defer release(share)
	if r.newest != "" {
		if err := r.target.discard(r.dir, r.newest); err != nil {
			return Received{}, err
		}
		r.newest = ""
	}
	if err := inheritSearchable(r.dir, share); err != nil {
		return Received{}, err
	}
	name, err := r.rename(share)
	if err != nil {
		return Received{}, err
	}
	r.committed = true
	if r.supersedes != nil {
		if err := takeOverName(share, name, *r.supersedes); err != nil {
			r.target.log.Warn("repaired snapshot not renamed", "dir", at.path(r.target.pool.Path()), "error", err)
		} else {
			name = r.supersedes.Dir
		}
	}
	if r.spec.Before.IsZero() {
		if err := setLatest(share, name); err != nil {
			r.target.log.Warn("latest not replaced", "dir", at.path(r.target.pool.Path()), "error", err)
		}
	}
	if err := btrfs.Sync(share); err != nil {
		return Received{}, err
	}
	return readReceived(share, name), nil
}

// rename moves the staging directory into share under the name that the snapshot has on the
// source, or the next unused one.
func (r *run) rename(share *os.File) (string, error) {
	var err error
	for name, when := range btrfs.SnapshotNames(r.spec.Taken) {
		if when.Before(r.spec.Taken.Truncate(time.Millisecond)) {
			continue
		}
		err = unix.Renameat2(int(r.incoming.Fd()), r.name, int(share.Fd()), name, unix.RENAME_NOREPLACE)
		if err == nil {
			return name, nil
		}
		if !errors.Is(err, unix.EEXIST) {
			break
		}
	}
	return "", fmt.Errorf("move snapshot into %s: %w", share.Name(), err)
}

// Seal turns an applied subvolume into a received snapshot. It syncs the data, records the
// stream's identity and the time taken, makes the subvolume read-only, and verifies the result
// with the kernel. Call it only once: a second call would not see an earlier write error.
//
// The data is synced first because setting the received UUID commits only metadata. Otherwise
// a power failure could leave a read-only snapshot with a received UUID and empty files.
func Seal(a *Applied, taken time.Time) error {
	root, id := a.Root, a.Identity
	if err := a.compressed.writeOut(root); err != nil {
		return err
	}
	if _, err := btrfs.SetReceived(root, id.Snapshot, id.CTransID, taken); err != nil {
		return err
	}
	if err := btrfs.SetReadOnly(root, true); err != nil {
		return err
	}
	have, err := btrfs.Info(root)
	if problem := problemOf(have, id); err == nil && problem != "" {
		err = fmt.Errorf("read back %s: %s", root.Name(), problem)
	}
	return err
}

// problemOf describes how a subvolume differs from its sealed state, or returns "" if it does
// not. Any content change advances CTransID past RTransID, even if the subvolume is made
// read-only again. Taking a snapshot of it does not.
func problemOf(have btrfs.Subvolume, id Identity) string {
	switch {
	case !have.ReadOnly:
		return "it is writable"
	case have.ReceivedUUID != id.Snapshot:
		return "its received UUID does not match the snapshot"
	case have.STransID != id.CTransID:
		return "its received transaction does not match the snapshot"
	case have.CTransID > have.RTransID:
		return "its content was changed after it was received"
	}
	return ""
}

// problemIn is like problemOf but tolerates deduplication, which advances CTransID without
// changing the ctime of any file.
func problemIn(root *os.File, have btrfs.Subvolume, id Identity) (string, error) {
	same, err := btrfs.IsAsMade(root, have)
	if err != nil {
		return "", err
	}
	if same {
		have.CTransID = have.RTransID
	}
	return problemOf(have, id), nil
}
