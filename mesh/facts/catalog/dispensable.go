package catalog

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/plan"
)

// Dispensable is a snapshot that can be deleted once the snapshots in PartOf are gone, or a bin.
type Dispensable struct {
	Entry
	PartOf []btrfs.UUID // local UUIDs
	IsBin  bool         // Entry then has only its identity, and its day as Taken

	// Before names the oldest snapshot before which the owner's deletion takes it. Only Removables sets it.
	Before string
}

func dispensableBin(bin receive.Bin) Dispensable {
	return Dispensable{Local: bin.UUID, Taken: bin.Day, Received: receive.Received{ID: bin.ID, UUID: bin.UUID}, IsBin: true}
}

// Dispensables returns the snapshots that PlanReplicaRetention would delete if none were a nested part, and then the bins. Both
// are ordered oldest first.
func (p *Pool) Dispensables(ctx context.Context, replica receive.Replica, keep plan.Keep, base btrfs.UUID) ([]Dispensable, error) {
	h, err := p.readReplica(ctx, replica)
	if err != nil {
		return nil, err
	}
	bins, err := p.disk.Bins(ctx, replica)
	if err != nil {
		return nil, err
	}
	partOf := h.protections.nesting.partOf
	h.protections.nesting.partOf = nil
	var list []Dispensable
	for _, item := range replicaRetention(h.entries, keep, base, h.protections, h.clock).Doomed() {
		list = append(list, Dispensable{Entry: item.Entry, PartOf: partOf[item.Local]})
	}
	for _, bin := range bins {
		if h.clock.HasElapsed(bin.End(), keep.MinAge) || keep.MinAge == 0 {
			list = append(list, dispensableBin(bin))
		}
	}
	return list, nil
}

// Removables returns the snapshots and bins that the owner can delete by time, in the order in which that takes them.
func (p *Pool) Removables(ctx context.Context, replica receive.Replica) ([]Dispensable, error) {
	removal, err := p.PlanReplicaRemoval(ctx, replica, func(Entry) bool { return true })
	if err != nil {
		return nil, err
	}
	bins, err := p.disk.Bins(ctx, replica)
	if err != nil {
		return nil, err
	}
	var list []Dispensable
	for i, item := range removal.Items {
		if i > 0 && removal.Items[i-1].Delete && removal.Items[i-1].Objection == "" {
			previous := removal.Items[i-1].Entry
			list = append(list, Dispensable{Entry: previous, PartOf: removal.nesting.partOf[previous.Local], Before: item.Name})
		}
		for len(bins) > 0 && BinPrecedes(bins[0], replica, item.Received) {
			bin := dispensableBin(bins[0])
			bin.Before = item.Name
			list = append(list, bin)
			bins = bins[1:]
		}
	}
	return list, nil
}

// BinPrecedes reports whether all files in a bin were deleted before a snapshot of its replica.
func BinPrecedes(bin receive.Bin, replica receive.Replica, snapshot receive.Received) bool {
	position := slices.IndexFunc(replica.Snapshots, func(s receive.Received) bool { return s.UUID == snapshot.UUID })
	isNewest := position == len(replica.Snapshots)-1
	return isNewest || !bin.End().After(snapshot.Received)
}

func thinnedRecord(replica receive.Replica) string {
	return model.LabelRecord(replica.Snapshots[len(replica.Snapshots)-1].Source, replica.Share)
}

// Thinned returns what a replica has lost to make room.
func (p *Pool) Thinned(replica receive.Replica) (model.Thinned, error) {
	if len(replica.Snapshots) == 0 {
		return model.Thinned{}, nil
	}
	stored, err := p.records()
	return stored[thinnedRecord(replica)].Thinned, err
}

// NoteThinned adds a loss to the result of Thinned.
func (p *Pool) NoteThinned(replica receive.Replica, lost model.Thinned) error {
	lost.At = p.catalog.Clock().Now
	err := p.changeRecord(thinnedRecord(replica), false, func(r *record) {
		if r.Thinned.IsRecent(lost.At) {
			lost = lost.With(r.Thinned)
		}
		r.Thinned = lost
	})
	if err != nil {
		return fmt.Errorf("record the thinning of %s: %w", replica.Share, err)
	}
	return nil
}
