package receive

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// commit makes a sealed snapshot visible, in this order:
//
//  1. The sidecar, which is on disk already, is written again if another
//     snapshot was committed since. A crash so far leaves the newest checkpoint to
//     go on from.
//  2. The checkpoint is removed, as it must not come along. A crash from now on, and
//     up to the commit of the transaction the rename is in, leaves what Sweep removes.
//  3. The directory of the run is renamed into replicas/ as a whole, over
//     nothing. From the transaction on that holds this, the snapshot is
//     committed, and found again though nobody was told.
//  4. latest is replaced. A crash before leaves it at the snapshot before, which
//     is there; Sweep moves it on.
//  5. The transaction is committed. Only now may anybody be told. If this fails,
//     the snapshot is visible until the file system, read-only by then, is
//     mounted again.
func (r *run) commit(ctx context.Context) (Received, error) {
	t := r.target
	if err := t.take(ctx); err != nil {
		return Received{}, &cutError{err}
	}
	defer t.give()
	replica, found, err := t.Find(ctx, r.spec.Source, r.spec.Share)
	if err != nil {
		return Received{}, err
	}
	if got, err := existing(replica, r.spec.Snapshot); err != nil {
		return got, err
	}
	at, err := t.locate(ctx, replica, found, r.spec)
	if err != nil {
		return Received{}, err
	}
	if err := r.postdate(replica); err != nil {
		return Received{}, err
	}
	return r.publish(at)
}

// describe writes the sidecar, which goes to disk with the data.
func (r *run) describe(replica Replica) error {
	r.sidecar = r.spec.sidecar(r.bytes, after(replica.Snapshots, time.Now()))
	r.sidecar.Stubs = r.applied.Stubs
	r.sidecar.SizeBytes, r.sidecar.TotalBytes = r.size, replica.totalBytes()+r.bytes
	return writeSidecar(r.dir, &r.sidecar)
}

// postdate describes the snapshot anew if another one of the replica
// was committed after it was described.
func (r *run) postdate(replica Replica) error {
	if after(replica.Snapshots, r.sidecar.Received).Equal(r.sidecar.Received) {
		return nil
	}
	if err := r.target.discard(r.dir, sidecarName); err != nil {
		return err
	}
	return errors.Join(r.describe(replica), r.target.pool.SyncFS())
}

// after is now, or just later than the last snapshot if the clock went back:
// the order of commits must not depend on clocks.
func after(snapshots []Received, now time.Time) time.Time {
	for _, s := range snapshots {
		if !now.After(s.Received) {
			now = s.Received.Add(time.Microsecond)
		}
	}
	return now
}

// publish does steps 2 to 5 of commit.
func (r *run) publish(at place) (Received, error) {
	share, err := r.target.pool.Dir(replicasName, at.source, at.share)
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
	name, err := r.rename(share)
	if err != nil {
		return Received{}, err
	}
	r.committed = true
	if err := setLatest(share, name); err != nil {
		r.target.log.Warn("latest not replaced", "dir", at.path(r.target.pool.Path()), "error", err)
	}
	if err := btrfs.Sync(share); err != nil {
		return Received{}, err
	}
	return readReceived(share, name), nil
}

// rename moves the run to the first time name that is free.
func (r *run) rename(share *os.File) (string, error) {
	var err error
	for name := range btrfs.SnapshotNames(r.spec.Taken) {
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

// Seal makes an applied subvolume a received snapshot: its data goes to disk, it is
// marked as the copy of what the stream carried, taken at that time, and becomes
// read-only. The result is read back from the kernel and compared. It is for once:
// a second call would not be told that data was not written.
//
// The data goes first. Marking commits metadata alone, and after a power cut a
// snapshot marked before its data was written is read-only, has a received UUID
// and holds empty files.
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

// problemOf says in what a subvolume is not, or no longer, what Seal made of it;
// "" if it is. Content that changes later, even by way of a writable spell,
// moves the transaction of the last change past the one of the receiving;
// snapshots taken of the subvolume do not.
func problemOf(have btrfs.Subvolume, id Identity) string {
	switch {
	case !have.ReadOnly:
		return "it is writable"
	case have.ReceivedUUID != id.Snapshot:
		return "its received UUID is not that of the snapshot"
	case have.STransID != id.CTransID:
		return "its received transaction is not that of the snapshot"
	case have.CTransID > have.RTransID:
		return "its content was changed since"
	}
	return ""
}

// problemIn is problemOf for the subvolume at root, in which a deduplicator may have been at
// work: that moves the transaction of the last change too, but the ctime of no file.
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
