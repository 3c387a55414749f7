package retention

import (
	"cmp"
	"context"
	"errors"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// setMoment identifies the snapshots of a set that were taken together.
type setMoment struct {
	source string // empty for local shares
	set    btrfs.UUID
	taken  int64 // Unix milliseconds
}

// readSets maps each snapshot of a set to all that were taken together with it.
func readSets(ctx context.Context, e *catalog.Catalog, pool *pools.Pool) (map[btrfs.UUID][]btrfs.UUID, error) {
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
	sets := map[btrfs.UUID][]btrfs.UUID{}
	for _, together := range members {
		for _, snapshot := range together {
			sets[snapshot] = together
		}
	}
	return sets, errors.Join(tasksErr, err)
}
