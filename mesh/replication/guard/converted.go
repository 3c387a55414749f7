package guard

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/catalog"
)

// isConversion reports whether the last snapshot of entries is a mass change only by the files that its source has moved
// into new parts. The source must declare those folders, and a comparison must confirm that the rest is no mass change.
func (r review) isConversion(ctx context.Context, entries []catalog.Entry, baselines []baseline) (bool, error) {
	snap := entries[len(entries)-1]
	moved := snap.Provenance.Moved()
	if moved == nil || len(seq.Filter(entries, hasGuardPin)) >= maxGuardPins {
		return false, nil
	}
	for _, b := range baselines {
		if !r.rules.Threshold.IsReached(b.lost, b.files) {
			continue
		}
		rest, err := r.pool.CountLosses(ctx, btrfs.LossRequest{Before: b.snapshot, After: snap.Local, Moved: moved})
		if err != nil || r.rules.Threshold.IsReached(rest.Lost, b.files) {
			return false, err
		}
	}
	return true, nil
}

// countMoved returns the number of files that before has in the folders which after declares as converted.
func (r review) countMoved(ctx context.Context, before, after catalog.Entry) (int64, error) {
	moved := after.Provenance.Moved()
	if moved == nil {
		return 0, nil
	}
	all, err := r.pool.CountLosses(ctx, btrfs.LossRequest{Before: before.Local, After: after.Local})
	if err != nil {
		return 0, err
	}
	rest, err := r.pool.CountLosses(ctx, btrfs.LossRequest{Before: before.Local, After: after.Local, Moved: moved})
	if err != nil {
		return 0, err
	}
	return all.Lost - rest.Lost, nil
}
