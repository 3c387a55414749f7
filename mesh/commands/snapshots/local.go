package snapshots

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// read returns the local snapshots of s, oldest first, with the reasons for which retention keeps them.
func (svc *Service) read(ctx context.Context, pool *pools.Pool, s Subject) ([]catalog.Item, error) {
	if s.Replica != nil {
		return svc.readReplica(ctx, pool, *s.Replica)
	}
	return svc.readSource(ctx, pool, s.Tasks)
}

func (svc *Service) readReplica(ctx context.Context, pool *pools.Pool, r inventory.Replica) ([]catalog.Item, error) {
	keep, unknown := plan.ParseKeep(r.Label.Keep)
	if unknown != nil { // nothing is deleted until the source sends a policy
		keep.Last = len(r.Snapshots)
	}
	grant, err := state.Read(svc.Store, func(tx *state.Tx) (state.Grant, error) {
		grant, _, err := tx.GrantFor(r.ID.Source, r.ID.Pool)
		return grant, err
	})
	if err != nil {
		return nil, fmt.Errorf("read grant: %w", err)
	}
	keep.MinAge = grant.MinKeep
	retention, err := svc.Catalog.In(pool).PlanReplicaRetention(ctx, r.Replica, keep, r.Record.Snapshot)
	if err != nil {
		return nil, err
	}
	return retention.WithGaps(), nil
}

// readSource combines the reasons of all tasks that hold a snapshot.
func (svc *Service) readSource(ctx context.Context, pool *pools.Pool, tasks []state.Task) ([]catalog.Item, error) {
	plans, err := svc.planRetentions(ctx, pool, tasks)
	if err != nil {
		return nil, err
	}
	return combine(plans), nil
}

// combine returns the snapshots in the plans of one share's tasks, oldest first.
func combine(plans []catalog.Plan) []catalog.Item {
	var items []catalog.Item
	index := map[btrfs.UUID]int{}
	for _, retention := range plans {
		for _, item := range retention.WithGaps() {
			i, known := index[item.Local]
			if !known {
				index[item.Local] = len(items)
				items = append(items, item)
				continue
			}
			isNew := func(reason string) bool { return !slices.Contains(items[i].KeptBy, reason) }
			items[i].KeptBy = append(items[i].KeptBy, seq.Filter(item.KeptBy, isNew)...)
			items[i].Abandoned = items[i].Abandoned || item.Abandoned
		}
	}
	slices.SortStableFunc(items, func(a, b catalog.Item) int {
		return cmp.Or(cmp.Compare(a.Source.OTransID, b.Source.OTransID), cmp.Compare(a.Source.ID, b.Source.ID))
	})
	return items
}

// planRetentions returns a plan for each task, without asking its target.
func (svc *Service) planRetentions(ctx context.Context, pool *pools.Pool, tasks []state.Task) ([]catalog.Plan, error) {
	states := make([]catalog.TaskState, len(tasks))
	for i, t := range tasks {
		states[i].Task = t
	}
	return svc.Catalog.In(pool).PlanTaskRetentions(ctx, states)
}

// describe converts a local snapshot.
func (svc *Service) describe(pool *pools.Pool, s Subject, item catalog.Item) Snapshot {
	held := Copy{
		Holder: svc.Me, Pool: pool.Name, KeptBy: item.KeptBy, Pins: item.Pins, Problem: item.Problem, Condition: item.Condition,
		MissingParts: item.Lacking, poolUUID: pool.UUID, local: item.Local,
	}
	for _, alarm := range alarmsOf(item) {
		held.Alarm = alarm.Kind
	}
	described := Snapshot{Name: item.Name, Origin: item.Origin, Taken: item.Taken, state: item.Point(), repeats: item.Provenance.Repeats}
	if r := s.Replica; r != nil {
		held.Replica = r.Address
	}
	described.Copies = []Copy{held}
	return described
}
