package snapshots

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/pools"
)

// Delete deletes local snapshots. A protected snapshot is an error if it was named, and otherwise a warning.
func (svc *Service) Delete(ctx context.Context, s Subject, req control.DeleteSnapshots) (control.SnapshotChange, error) {
	isNamed := req.Snapshot != ""
	if isNamed == (req.Before != "") {
		return control.SnapshotChange{}, control.Usage("give either a snapshot or --before.")
	}
	return svc.change(ctx, s, func(pool *pools.Pool, list []catalog.Item, result *control.SnapshotChange) error {
		selected, err := svc.selectForDeletion(ctx, s, list, req)
		if err != nil {
			return err
		}
		removal, err := svc.planRemoval(ctx, pool, s, selected)
		if err != nil {
			return err
		}
		if refusal := removal.Refusal(); isNamed && refusal != nil {
			return catalog.Explain(s.Name, refusal)
		}
		removal.Spare(func(item catalog.Item) bool { return !isNamed && item.Objection != "" })
		for _, item := range removal.Items {
			switch {
			case item.Delete && item.Objection == catalog.LastCopy:
				result.Snapshots = append(result.Snapshots, item.Name)
				result.Warnings = append(result.Warnings, item.Name+" may be the last copy of its share")
			case item.Delete:
				result.Snapshots = append(result.Snapshots, item.Name)
			case item.Selected:
				result.Warnings = append(result.Warnings, fmt.Sprintf("%s is kept: %s", item.Name, item.Objection))
			}
		}
		if req.DryRun {
			result.Plan = deletionPlan(*result)
			return nil
		}
		deleted, err := svc.Catalog.In(pool).Execute(ctx, removal)
		svc.announce(s, deleted)
		return catalog.Explain(s.Name, err)
	})
}

// selectForDeletion returns the items of list that a request selects.
func (svc *Service) selectForDeletion(
	ctx context.Context, s Subject, list []catalog.Item, req control.DeleteSnapshots,
) ([]catalog.Item, error) {
	if req.Snapshot != "" {
		i, err := svc.find(ctx, s, list, req.Snapshot, "delete")
		if err != nil {
			return nil, err
		}
		return list[i : i+1], nil
	}
	nameAndTime := func(item catalog.Item) (string, time.Time) { return item.Name, item.Taken }
	first, err := Choose(req.Before, list, nameAndTime, svc.Now().In(svc.Zone()))
	if err != nil {
		return nil, err
	}
	// After a jump of the clock, a snapshot must be older both by its position and by its time.
	earlier := list[:slices.IndexFunc(list, func(item catalog.Item) bool { return item.Name == first.Name })]
	return seq.Filter(earlier, func(item catalog.Item) bool { return !item.Taken.After(first.Taken) }), nil
}

func (svc *Service) planRemoval(ctx context.Context, pool *pools.Pool, s Subject, selected []catalog.Item) (catalog.Plan, error) {
	isSelected := func(e catalog.Entry) bool {
		return slices.ContainsFunc(selected, func(item catalog.Item) bool { return item.Local == e.Local && item.Name == e.Name })
	}
	if s.Replica != nil {
		return svc.Catalog.In(pool).PlanReplicaRemoval(ctx, s.Replica.Replica, isSelected)
	}
	return svc.Catalog.In(pool).PlanSourceRemoval(ctx, s.Tasks, isSelected)
}

func deletionPlan(c control.SnapshotChange) *control.Plan {
	count := control.Count(int64(len(c.Snapshots)), "snapshot")
	p := &control.Plan{Would: fmt.Sprintf("delete %s of %s on %s", count, c.Share, c.Appliance)}
	for _, name := range c.Snapshots {
		p.Actions = append(p.Actions, control.Action{Do: control.ActionDelete, Kind: "snapshot", Subject: name})
	}
	for _, warning := range c.Warnings {
		p.Facts = append(p.Facts, control.Fact{Name: "warning", Text: warning})
	}
	return p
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
