package inventory

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/coverage"
	"btrmesh/mesh/facts/lifecycle"
)

// ByProduct is a restored or replaced subvolume that the policies leave out, although the owner has not excluded it.
type ByProduct struct {
	Pool, Subvolume btrfs.UUID
	Excluded        []btrfs.UUID // the subvolumes inside it that the owner has excluded
}

// observeByProducts adds the by-products of one pool to m, with the files that were saved in them.
func (svc *Service) observeByProducts(ctx context.Context, pool *pools.Pool, report Report, m *coverage.Machine) error {
	inPool := seq.Filter(svc.currentIntent().ByProducts, func(b ByProduct) bool { return b.Pool == pool.UUID })
	if len(inPool) == 0 {
		return nil
	}
	listed, err := pool.Shares.Shares(ctx)
	if err != nil && len(listed) == 0 {
		return err
	}
	for _, b := range inPool {
		i := slices.IndexFunc(listed, func(s btrfs.Share) bool { return s.UUID == b.Subvolume })
		if i < 0 {
			continue
		}
		observed := coverage.ByProduct{Share: coverage.Share{Share: listed[i], PoolName: pool.Name}}
		for _, s := range listed {
			needsNoCopy := slices.Contains(b.Excluded, s.UUID) || model.IsTransient(s.Name)
			if !nesting.Contains(observed.Name, s.Name) || needsNoCopy || report.isWatched(s.UUID) {
				continue
			}
			sum, err := svc.unsavedFiles(ctx, pool, s, func() (btrfs.Subvolume, error) {
				return svc.lastKnownState(ctx, pool, report, s.UUID, b.Subvolume)
			})
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			observed.Files += sum
		}
		m.ByProducts = append(m.ByProducts, observed)
	}
	return nil
}

// isWatched reports whether a task copies a subvolume or its successor. Its warnings then cover the files in it.
func (r Report) isWatched(subvolume btrfs.UUID) bool {
	return slices.ContainsFunc(r.Tasks, func(t Task) bool {
		isItsTask := t.Share.Subvolume == subvolume || slices.Contains(t.Former, subvolume)
		return isItsTask && t.Kind == lifecycle.Replicate && t.Phase.Runs()
	})
}

// lastKnownState returns the last event up to which the files of a subvolume have come from a share or a copy: its
// restore, its replacement or its newest snapshot, or those of the by-product around it. It is zero if there is none.
func (svc *Service) lastKnownState(
	ctx context.Context, pool *pools.Pool, report Report, subvolume, byProduct btrfs.UUID,
) (last btrfs.Subvolume, _ error) {
	for _, uuid := range slices.Compact([]btrfs.UUID{subvolume, byProduct}) {
		made, err := svc.Catalog.In(pool).FilledAt(uuid)
		if err != nil {
			return btrfs.Subvolume{}, err
		}
		last = later(last, made)
		for _, t := range seq.Filter(report.Tasks, func(t Task) bool { return slices.Contains(t.Former, uuid) }) {
			successor, err := pool.Subvolume(t.Share.Subvolume)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return btrfs.Subvolume{}, err
			}
			last = later(last, successor)
		}
		if last, err = newestSnapshotAfter(ctx, pool, uuid, last); err != nil {
			return btrfs.Subvolume{}, err
		}
	}
	return last, nil
}

func later(a, b btrfs.Subvolume) btrfs.Subvolume {
	if b.OTransID > a.OTransID {
		return b
	}
	return a
}
