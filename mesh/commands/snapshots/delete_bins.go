package snapshots

import (
	"context"
	"slices"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
)

// binRemoval is the deletion of some bins of one replica.
type binRemoval struct {
	replica receive.Replica
	bins    []receive.Bin
}

// binsBefore returns the bins that precede a snapshot of a replica, and likewise those of its parts at any depth.
func (svc *Service) binsBefore(ctx context.Context, pool *pools.Pool, s Subject, first catalog.Entry) ([]binRemoval, error) {
	if s.Replica == nil {
		return nil, nil
	}
	replica := s.Replica.Replica
	bins, err := pool.Bins(ctx, replica)
	if err != nil {
		return nil, err
	}
	all := []binRemoval{{replica, seq.Filter(bins, func(bin receive.Bin) bool { return catalog.BinPrecedes(bin, replica, first.Received) })}}
	origins := first.Provenance.PartOrigins()
	parts, err := svc.holdersOf(ctx, pool, s, origins)
	if err != nil {
		return nil, err
	}
	for _, part := range parts {
		i := slices.IndexFunc(part.Replica.Entries, func(e catalog.Entry) bool { return slices.Contains(origins, e.Origin) })
		if len(part.Replica.ShareName()) <= len(s.Replica.ShareName()) { // only a false record lists one that is no deeper
			continue
		}
		inner, err := svc.binsBefore(ctx, pool, part, part.Replica.Entries[i])
		if err != nil {
			return nil, err
		}
		all = append(all, inner...)
	}
	return all, nil
}

// lastDayOf returns the day of the newest bin, or zero.
func lastDayOf(removals []binRemoval) (day time.Time) {
	for _, r := range removals {
		if n := len(r.bins); n > 0 && r.bins[n-1].Day.After(day) {
			day = r.bins[n-1].Day
		}
	}
	return day
}

func (svc *Service) deleteBins(ctx context.Context, pool *pools.Pool, removals []binRemoval) error {
	for _, r := range removals {
		isSelected := func(bin receive.Bin) bool {
			return slices.ContainsFunc(r.bins, func(selected receive.Bin) bool { return selected.Day.Equal(bin.Day) })
		}
		if _, err := svc.Catalog.In(pool).DeleteBins(ctx, r.replica, isSelected); err != nil {
			return err
		}
	}
	return nil
}
