package target

import (
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/mesh/facts/inventory"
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
	if mayHave, err := r.pool.MayHaveReceived(r.offer.Known); err != nil || !mayHave {
		return err
	}
	found, err := r.pool.ForeignReceived(ctx, r.offer.Known)
	if err != nil {
		return err
	}
	replicas, err := r.pool.Replicas.Replicas(ctx)
	if err != nil {
		return err
	}
	for _, replica := range replicas {
		isKnown := func(s receive.Received) bool { return slices.Contains(r.offer.Known, s.Snapshot) }
		if !slices.ContainsFunc(replica.Snapshots, isKnown) {
			continue
		}
		entries, err := r.svc.Catalog.In(r.pool).ReplicaEntries(replica)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if s := e.Received; e.IsIntact() && isKnown(s) && r.mayBuildOn(replica, s) {
				found = append(found, btrfs.Snapshot{Name: s.Dir, ID: s.ID, UUID: s.UUID, Origin: s.Snapshot})
			}
		}
	}
	r.own = slices.Concat(found, r.own) // the limit must not cut off the answer to the offer
	r.own = r.own[:min(len(r.own), wire.MaxOwn)]
	return nil
}

// buildsOnForeign reports whether another tool has received the parent of the run. The run does not read that data.
func (r *receiving) buildsOnForeign() bool {
	return slices.ContainsFunc(r.own, func(s btrfs.Snapshot) bool { return s.Foreign && s.Origin == r.begin.Parent })
}

// unverifiedForeign returns the receive.Subject.Foreign of the run. It is committed with the snapshot, so no crash can lose it.
func (r *receiving) unverifiedForeign() (btrfs.UUID, error) {
	if r.isExpected() { // the replica of a restore is temporary
		return btrfs.UUID{}, nil
	}
	if r.buildsOnForeign() {
		return r.begin.Parent, nil
	}
	var inherited btrfs.UUID
	for _, s := range r.replica.Snapshots {
		if s.Snapshot == r.begin.Parent {
			inherited = s.Foreign
		}
	}
	if inherited.IsZero() {
		return inherited, nil
	}
	return state.Read(r.svc.Store, func(tx *state.Tx) (btrfs.UUID, error) {
		known, _, err := tx.Replica(r.in.Peer(), r.pool.UUID, r.offer.Share)
		if known.VerifiedForeign == inherited {
			return btrfs.UUID{}, err
		}
		return inherited, err
	})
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
		tasks, err := tx.Tasks()
		if err != nil {
			return err
		}
		copiedLocally := owner == r.svc.Me && slices.ContainsFunc(tasks, func(t state.Task) bool {
			return t.ReceivedFrom == peer && t.Target == owner && t.Replica() == replica.Share
		})
		entrusted := slices.ContainsFunc(r.svc.Inventory.ReportOf(owner).Tasks, func(t inventory.Task) bool {
			return t.Target == peer && t.Share.Subvolume == s.ShareUUID && t.Phase != task.Disabled && t.Phase != task.Archived
		})
		allowed = owner == peer || copiedLocally || entrusted
		return nil
	})
	return allowed && err == nil
}
