package target

import (
	"context"
	"errors"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// findForeign finds local copies of the candidate parents in the offer. They were received by
// another tool, from a removed appliance, or for a lost task of this source. Knowing a
// snapshot's UUID shows that the source had it.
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
