package retention

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/env"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// setMoment identifies the snapshots of a set that were taken together.
type setMoment struct {
	source string // empty for local shares
	set    btrfs.UUID
	taken  int64 // Unix milliseconds
}

// pinnedSets returns the snapshots that were taken together with a pinned one.
func (p Protections) pinnedSets(ctx context.Context, e *env.Env, pool *pools.Pool) (map[btrfs.UUID]bool, error) {
	tasks, tasksErr := state.Read(e.Store, (*state.Tx).Tasks)
	local, err := pool.Snapshots.Snapshots(ctx)
	replicas, _ := pool.Replicas.Replicas(ctx) // one unreadable replica must not stop the retention of all
	setOf := map[btrfs.UUID]btrfs.UUID{}
	for _, t := range tasks {
		setOf[t.ShareUUID] = cmp.Or(setOf[t.ShareUUID], t.Set)
	}
	members := map[setMoment][]btrfs.UUID{}
	add := func(moment setMoment, snapshot btrfs.UUID) {
		if !moment.set.IsZero() {
			members[moment] = append(members[moment], snapshot)
		}
	}
	for _, s := range local {
		add(setMoment{"", setOf[s.ShareUUID], s.Time.UnixMilli()}, s.UUID)
	}
	for _, r := range replicas {
		for _, s := range r.Snapshots {
			add(setMoment{r.Source, s.Set, s.Taken.UnixMilli()}, s.UUID)
		}
	}
	protected := map[btrfs.UUID]bool{}
	for _, together := range members {
		pinned := slices.ContainsFunc(together, func(snapshot btrfs.UUID) bool { return p.Of(snapshot, 0) == health.Pinned })
		for _, snapshot := range together {
			protected[snapshot] = pinned
		}
	}
	return protected, errors.Join(tasksErr, err)
}
