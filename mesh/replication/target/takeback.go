package target

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/stream/wire"
)

// A failback in place keeps the source's subvolume, which the promotion of its replica would refuse forever.
// The offer therefore names the promotion that it ends. The replica stays promoted until it has a snapshot
// that includes the work of the promoted share.

// endsPromotion reports whether the source has taken its share back from this very promotion.
func endsPromotion(o wire.Offer, p receive.Promotion) bool {
	return !o.Ends.Share.IsZero() && o.Ends == wire.Promotion{Share: p.UUID, Snapshot: p.Snapshot}
}

// settlePromotion ends the promotion of the replica after a run that has brought it up to date with a failback.
func (r *receiving) settlePromotion(ctx context.Context) error {
	p := r.replica.Promoted
	if p == nil || !endsPromotion(r.offer, *p) {
		return nil
	}
	provenance, err := model.ParseProvenance(r.begin.Provenance)
	if err != nil {
		return err
	}
	includesWork := slices.ContainsFunc(provenance.Forks, func(fork model.Fork) bool { return fork.Share == p.UUID })
	if !includesWork && !r.begin.Unchanged { // the source took it before the failback
		return nil
	}
	if err := r.pool.EndPromotion(ctx, r.replica); err != nil {
		return fmt.Errorf("end the promotion of %s: %w", r.replica.Share, err)
	}
	return nil
}
