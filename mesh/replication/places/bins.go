package places

import (
	"context"
	"fmt"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Bin names a receive.Bin for an Order. It is sent as JSON, so its fields may only be added to.
type Bin struct {
	ID  btrfs.UUID `json:"id"`
	Day time.Time  `json:"day"`
}

// Bins lists the bins of a copy that this appliance has sent to a member, oldest first.
func (svc *Service) Bins(ctx context.Context, of inventory.Copy) ([]Bin, error) {
	which := Selector{Pool: of.PoolName, Key: string(of.ID.Key), Source: of.ID.Source}
	listing, err := Read[Bin](ctx, svc.Contact, of.ID.Holder, Request{Section: Bins, Replica: which})
	if runs.Refused(err, wire.UnknownQuery) { // release 1.3.0 keeps no deleted files
		return nil, nil
	}
	if err != nil {
		return nil, svc.Contact.Explainer(of.ID.Holder, state.Task{TargetPool: of.PoolName}).Explain(err)
	}
	if len(listing.Gaps) > 0 {
		return nil, fmt.Errorf("list the deleted files on %s: %s", listing.Gaps[0].Appliance, listing.Gaps[0].Reason)
	}
	return listing.Items, nil
}

// BinsFor lists the bins of a local replica for a member.
func (svc *Service) BinsFor(ctx context.Context, reader certs.ID, which Selector) ([]Bin, error) {
	r, err := svc.FindFor(ctx, reader, which)
	if err != nil {
		return nil, err
	}
	pool, leave, err := svc.Pools.Writable(ctx, r.Pool.UUID, r.Pool.Name) // as for the task that returns them
	if err != nil {
		return nil, &wire.Refusal{Code: wire.PoolAbsent, Text: err.Error()}
	}
	defer leave()
	stored, err := pool.Bins(ctx, r.Replica)
	if err != nil {
		return nil, err
	}
	bins := []Bin{}
	for _, bin := range stored {
		bins = append(bins, Bin{ID: bin.UUID, Day: bin.Day})
	}
	return bins, nil
}
