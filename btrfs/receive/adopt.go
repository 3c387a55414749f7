package receive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/alias"
)

// AdoptParent makes a replica begin with the parent of its oldest snapshot, which another tool has received. It commits
// its own snapshot of parent, and leaves that subvolume alone. The result precedes all other snapshots, so the
// replica never appears older than it is. The replica must be listed again.
//
// AdoptParent does nothing if the share did not change after parent. The replica may receive meanwhile, but it loses
// its checkpoints.
func (t *Target) AdoptParent(ctx context.Context, replica Replica, parent btrfs.Snapshot) error {
	child := replica.Snapshots[0]
	original, _, err := t.openParent(Replica{}, &Spec{Subject: child.Subject, Own: []btrfs.Snapshot{parent}})
	if err != nil {
		return err
	}
	if original == nil {
		return fmt.Errorf("%s: %w", child.Dir, ErrNoParent)
	}
	defer release(original)
	info, err := btrfs.Info(original)
	if err != nil {
		return err
	}
	if info.STransID >= child.CTransID {
		return nil
	}
	spec := Spec{Subject: parentSubject(child.Subject, info)}
	r, err := t.stage(&spec)
	if err != nil {
		return err
	}
	defer r.close()
	seedName := temporaryName("seed")
	if err := btrfs.CreateSnapshot(r.dir, seedName, original, false); err != nil {
		return err
	}
	root, err := t.detach(r.dir, seedName, r.data)
	if err != nil {
		return err
	}
	r.applied = &Applied{Root: root, Identity: spec.identity(), compressed: &compressed{}}
	if err := r.persistBefore(ctx, child); err != nil {
		return err
	}
	return r.commitBefore(ctx, replica)
}

// parentSubject describes the parent of child as a snapshot without provenance. The time at
// which the other tool received it stands for the time at which it was taken. That clock may be ahead of the source's.
func parentSubject(child Subject, parent btrfs.Subvolume) Subject {
	taken := parent.OTime
	if latest := child.Taken.Add(-time.Second); taken.After(latest) {
		taken = latest
	}
	return Subject{
		Source: child.Source, SourceName: child.SourceName, Share: child.Share, ShareUUID: child.ShareUUID, Task: child.Task,
		Snapshot: child.Parent, CTransID: parent.STransID, Taken: taken.Truncate(time.Second),
		Lineage: child.Lineage, Guarded: child.Guarded, Set: child.Set, SetPath: child.SetPath, Arrived: child.Arrived,
	}
}

// persistBefore is like persist for a snapshot that is to precede next.
func (r *run) persistBefore(ctx context.Context, next Received) error {
	if r.data != dataName {
		if err := alias.Add(r.dir, dataName, r.data); err != nil {
			return err
		}
	}
	if err := r.seal(); err != nil {
		return err
	}
	size, err := btrfs.Size(ctx, r.applied.Root)
	if err != nil {
		return err
	}
	r.sidecar = r.spec.sidecar(0, next.Received.Add(-time.Microsecond))
	r.sidecar.SizeBytes = size
	if err := writeSidecar(r.dir, &r.sidecar); err != nil {
		return err
	}
	return r.target.pool.SyncFS()
}

// commitBefore is like commit for a snapshot that precedes those of before. It leaves the latest symlink alone.
func (r *run) commitBefore(ctx context.Context, before Replica) error {
	t := r.target
	if err := t.lock(ctx); err != nil {
		return err
	}
	defer t.unlock()
	replica, found, err := r.findAgain(ctx, before)
	if err != nil {
		return err
	}
	if !found || replica.Snapshots[0].UUID != before.Snapshots[0].UUID {
		return errors.New("the oldest snapshot of the replica has changed")
	}
	share, err := t.openPlace(replica.place)
	if err != nil {
		return err
	}
	defer release(share)
	if err := inheritSearchable(r.dir, share); err != nil {
		return err
	}
	if _, err := r.rename(share); err != nil {
		return err
	}
	r.committed = true
	return btrfs.Sync(share)
}
