package snapshots

import (
	"context"
	"slices"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
)

// Objection is a reason against deleting a selected snapshot.
type Objection struct {
	Snapshot  string
	Reason    catalog.Objection
	Overruled bool // the snapshot was named, and is deleted anyway
}

// Selection names one snapshot, or a time. The latter selects the snapshots and the deleted files from before
// the snapshot that was current then.
type Selection struct{ Snapshot, Before string }

// Delete deletes local snapshots with their parts. A protected snapshot is an error if it was named, and otherwise an objection.
func (svc *Service) Delete(ctx context.Context, s Subject, which Selection, dry bool) (Change, error) {
	isNamed := which.Snapshot != ""
	if isNamed == (which.Before != "") {
		return Change{}, problem.BadFlags("give either a snapshot or --before.")
	}
	return svc.change(ctx, s, func(pool *pools.Pool, list []catalog.Item) (Change, error) {
		selected, err := svc.selectForDeletion(ctx, pool, s, list, which)
		if err != nil {
			return Change{}, err
		}
		plan, err := svc.planRemoval(ctx, pool, s, func(e catalog.Entry) bool {
			return slices.ContainsFunc(selected.items, func(item catalog.Item) bool { return item.Local == e.Local && item.Name == e.Name })
		})
		if err != nil {
			return Change{}, err
		}
		if refusal := plan.Refusal(); isNamed && refusal != nil {
			return Change{}, catalog.Explain(s.Name, refusal)
		}
		plan.Spare(func(item catalog.Item) bool { return !isNamed && item.Objection != "" })
		change := Change{DeletedUntil: lastDayOf(selected.bins), GoneBy: selected.next}
		for _, item := range plan.Items {
			if item.Delete {
				change.Snapshots = append(change.Snapshots, item.Name)
			}
			if item.Objection != "" {
				change.Objections = append(change.Objections, Objection{item.Name, item.Objection, item.Delete})
			}
		}
		removals, err := svc.withParts(ctx, pool, removal{s, plan})
		if err != nil {
			return Change{}, err
		}
		var doomed []Doomed
		for _, r := range removals {
			doomed = append(doomed, r.doomed())
		}
		if change.Loss, err = svc.Deleting(ctx, doomed...); err != nil {
			return Change{}, err
		}
		if dry {
			return change, nil
		}
		if err := svc.execute(ctx, pool, removals); err != nil {
			return change, err
		}
		return change, svc.deleteBins(ctx, pool, selected.bins)
	})
}

// execute stops at the first failure, because a snapshot that stays needs its parts.
func (svc *Service) execute(ctx context.Context, pool *pools.Pool, removals []removal) error {
	for _, r := range removals {
		deleted, err := svc.Catalog.In(pool).Execute(ctx, r.plan)
		svc.announce(r.Subject, deleted)
		if err != nil {
			return catalog.Explain(r.Name, err)
		}
	}
	return nil
}

// deletionScope is the result of a Selection.
type deletionScope struct {
	items []catalog.Item
	bins  []binRemoval
	next  time.Time // of the snapshot that follows them, or now
}

// selectForDeletion applies which to the items of list, and to the bins.
func (svc *Service) selectForDeletion(
	ctx context.Context, pool *pools.Pool, s Subject, list []catalog.Item, which Selection,
) (deletionScope, error) {
	if which.Snapshot != "" {
		item, err := svc.find(ctx, s, list, which.Snapshot, withOperands(hint.SnapshotDelete))
		if err != nil {
			return deletionScope{}, err
		}
		next := svc.Now()
		if i := slices.IndexFunc(list, func(other catalog.Item) bool { return other.Name == item.Name }); i+1 < len(list) {
			next = list[i+1].Taken
		}
		return deletionScope{items: []catalog.Item{item}, next: next}, nil
	}
	nameAndTime := func(item catalog.Item) (string, time.Time) { return item.Name, item.Taken }
	first, err := Choose(which.Before, list, nameAndTime, svc.Now().In(svc.Zone()))
	if err != nil {
		return deletionScope{}, err
	}
	// After a jump of the clock, a snapshot must be older both by its position and by its time.
	earlier := list[:slices.IndexFunc(list, func(item catalog.Item) bool { return item.Name == first.Name })]
	bins, err := svc.binsBefore(ctx, pool, s, first.Entry)
	items := seq.Filter(earlier, func(item catalog.Item) bool { return !item.Taken.After(first.Taken) })
	return deletionScope{items: items, bins: bins, next: first.Taken}, err
}

func (svc *Service) planRemoval(ctx context.Context, pool *pools.Pool, s Subject, isSelected func(catalog.Entry) bool) (catalog.Plan, error) {
	if s.Replica != nil {
		return svc.Catalog.In(pool).PlanReplicaRemoval(ctx, s.Replica.Replica, isSelected)
	}
	return svc.Catalog.In(pool).PlanSourceRemoval(ctx, s.Tasks, isSelected)
}

// announce publishes the events for deleted snapshots.
func (svc *Service) announce(s Subject, deleted []catalog.Entry) {
	for _, e := range deleted {
		if s.Replica != nil {
			event.SnapshotPruned(e.Received.Task, s.Replica.Share, e.Name).Publish(svc.Log)
		}
		for _, t := range s.Tasks {
			if e.Source.HeldBy(t.Name) {
				event.SnapshotReleased(t.Name, e.Name).Publish(svc.Log)
			}
		}
	}
}
