package target

import (
	"context"
	"errors"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/facts/catalog"
)

// relative is a snapshot in another replica of the same source, on which a first copy may build.
type relative struct {
	receive.Received
	release func() // allows its deletion again
}

// findRelatives finds the snapshots in Offer.Relatives that the source has sent to this pool, and returns their
// origins. They cannot be deleted until releaseRelatives is called.
func (r *receiving) findRelatives(ctx context.Context) (origins []btrfs.UUID) {
	if len(r.offer.Relatives) == 0 || len(r.replica.Snapshots) > 0 || r.offer.Full {
		return nil
	}
	replicas, failed := r.pool.Replicas.Replicas(ctx)
	isOffered := func(s receive.Received) bool { return slices.Contains(r.offer.Relatives, s.Snapshot) }
	for _, replica := range replicas {
		// A stream can read its base, so only the source's own replicas qualify.
		if replica.Source != r.in.Peer().String() || !slices.ContainsFunc(replica.Snapshots, isOffered) {
			continue
		}
		entries, err := r.svc.Catalog.In(r.pool).ReplicaEntries(replica)
		failed = errors.Join(failed, err)
		for _, s := range undamaged(entries) {
			if isOffered(s) && !slices.Contains(origins, s.Snapshot) && r.holdRelative(s) {
				origins = append(origins, s.Snapshot)
			}
		}
	}
	if failed != nil { // the others can still serve
		r.svc.Log.Warn("not all related snapshots found", "task", r.offer.Task, "err", failed)
	}
	return origins
}

// undamaged returns the snapshots of a replica that follow its last damaged or suspect one, newest first. Earlier
// ones may share the damage without a mark of their own.
func undamaged(entries []catalog.Entry) (snapshots []receive.Received) {
	for _, e := range slices.Backward(entries) {
		if !e.IsIntact() {
			break
		}
		snapshots = append(snapshots, e.Received)
	}
	return snapshots
}

// holdRelative protects s from deletion, and reports whether it still exists.
func (r *receiving) holdRelative(s receive.Received) bool {
	release := r.svc.Catalog.InUse.Acquire(s.UUID)
	if _, err := r.pool.Subvolume(s.UUID); err != nil {
		release()
		return false
	}
	r.relatives = append(r.relatives, relative{s, release})
	return true
}

// usedRelative returns the relative that the announced stream builds on, or nil.
func (r *receiving) usedRelative() *receive.Received {
	for _, rel := range r.relatives {
		if rel.Snapshot == r.begin.Parent || rel.Snapshot == r.begin.CloneSource {
			return &rel.Received
		}
	}
	return nil
}

// inheritedBytes returns the size of a parent in another replica. A quota counts each replica in full.
func (r *receiving) inheritedBytes() uint64 {
	if used := r.usedRelative(); used != nil && used.Snapshot == r.begin.Parent {
		return uint64(max(used.SizeBytes, 0))
	}
	return 0
}

// releaseRelatives releases all relatives except keep, which may be nil.
func (r *receiving) releaseRelatives(keep *receive.Received) {
	r.relatives = slices.DeleteFunc(r.relatives, func(rel relative) bool {
		if keep != nil && rel.UUID == keep.UUID {
			return false
		}
		rel.release()
		return true
	})
}
