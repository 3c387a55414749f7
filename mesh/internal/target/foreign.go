package target

import (
	"context"
	"errors"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// findForeign finds local copies of the candidate parents in the offer. They were received by
// another tool or belong to another replica.
func (r *receiving) findForeign(ctx context.Context) error {
	if len(r.offer.Known) == 0 {
		return nil
	}
	found, err := r.pool.ForeignReceived(ctx, r.offer.Known)
	replicas, more := r.pool.Replicas.Replicas(ctx)
	for _, replica := range replicas {
		for _, s := range replica.Snapshots {
			if s.Problem == "" && slices.Contains(r.offer.Known, s.Snapshot) && r.mayBuildOn(replica, s) {
				found = append(found, btrfs.Snapshot{Name: s.Dir, ID: s.ID, UUID: s.UUID, Origin: s.Snapshot})
			}
		}
	}
	r.own = slices.Concat(found, r.own) // the limit must not cut off the answer to the offer
	r.own = r.own[:min(len(r.own), wire.MaxOwn)]
	return errors.Join(err, more)
}

// mayBuildOn reports whether the source may use a snapshot of another replica as a parent. That lets it
// read the snapshot, so it must be the source's own, or of a share that its owner also sends to the source.
func (r *receiving) mayBuildOn(replica receive.Replica, s receive.Received) bool {
	owner, err := certs.ParseID(replica.Source)
	if err != nil {
		return false
	}
	peer, allowed := r.in.Peer(), false
	err = r.svc.Store.View(func(tx *state.Tx) error {
		tasks, tasksErr := tx.Tasks()
		copiedLocally := owner == r.svc.Me && slices.ContainsFunc(tasks, func(t state.Task) bool {
			return t.ReceivedFrom == peer && t.Target == owner && t.Replica() == replica.Share
		})
		entrusted := slices.ContainsFunc(r.svc.Inventory.ReportOf(owner).Tasks, func(t inventory.Task) bool {
			return t.Target == peer && t.Share.Subvolume == s.ShareUUID && t.Phase != task.Disabled && t.Phase != task.Archived
		})
		record, _, err := tx.Replica(owner, r.pool.UUID, replica.Share)
		allowed = (owner == peer || copiedLocally || entrusted) && !record.MayBeDamaged(s.Received)
		return errors.Join(tasksErr, err)
	})
	return allowed && err == nil
}
