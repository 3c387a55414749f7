package target

import (
	"context"
	"errors"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// findForeign finds what was received here of the snapshots that the source knows: by
// another tool, from an appliance that is no member any more, or from the source itself, for
// a task that one of us has lost. That the source knows the UUID of one shows that it had it.
func (r *receiving) findForeign(ctx context.Context) error {
	if len(r.offer.Known) == 0 {
		return nil
	}
	found, err := r.pool.ForeignReceived(ctx, r.offer.Known)
	replicas, more := r.pool.Replicas.Replicas(ctx)
	for _, replica := range replicas {
		if id, err := certs.ParseID(replica.Source); err != nil || id != r.in.Peer() && r.svc.Members.Has(id) {
			continue
		}
		for _, s := range replica.Snapshots {
			if s.Problem == "" && slices.Contains(r.offer.Known, s.Snapshot) {
				found = append(found, btrfs.Snapshot{Name: s.Dir, ID: s.ID, UUID: s.UUID, Origin: s.Snapshot})
			}
		}
	}
	r.own = slices.Concat(found, r.own) // the limit must not cut off the answer to the offer
	r.own = r.own[:min(len(r.own), wire.MaxOwn)]
	return errors.Join(err, more)
}
