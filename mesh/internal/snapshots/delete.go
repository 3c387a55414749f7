package snapshots

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/internal/retention"
	"btrmesh/mesh/pools"
)

// Delete deletes local snapshots. A protected snapshot is an error if it was named, and otherwise a warning.
func (svc *Service) Delete(ctx context.Context, s Subject, req control.DeleteSnapshots) (control.SnapshotChange, error) {
	if (req.Snapshot == "") == (req.Before == "") {
		return control.SnapshotChange{}, control.Usage("give either a snapshot or --before.")
	}
	return svc.change(ctx, s, func(pool *pools.Pool, list []local, result *control.SnapshotChange) error {
		facts, err := svc.selectForDeletion(ctx, s, list, req)
		if err != nil {
			return err
		}
		var doomed []local
		for i, ruling := range health.CheckDelete(health.Removal, facts) {
			name := list[i].Name
			switch {
			case ruling.Delete && (ruling.Objection == "" || req.Snapshot != ""):
				doomed, result.Snapshots = append(doomed, list[i]), append(result.Snapshots, name)
				if ruling.Objection == health.LastCopy {
					result.Warnings = append(result.Warnings, name+" may be the last copy of its share")
				}
			case facts[i].Selected && req.Snapshot != "":
				return retention.Refusal(s.Name, name, ruling.Objection)
			case facts[i].Selected:
				result.Warnings = append(result.Warnings, fmt.Sprintf("%s is kept: %s", name, ruling.Objection))
			}
		}
		if req.DryRun {
			result.Plan = deletionPlan(*result)
			return nil
		}
		for _, snap := range doomed {
			if err := svc.remove(ctx, pool, s, snap); err != nil {
				return fmt.Errorf("delete %s: %w", snap.Name, err)
			}
		}
		return nil
	})
}

func (svc *Service) selectForDeletion(
	ctx context.Context, s Subject, list []local, req control.DeleteSnapshots,
) ([]health.Snapshot, error) {
	facts := make([]health.Snapshot, len(list))
	for i, snap := range list {
		facts[i] = snap.facts
	}
	if req.Snapshot != "" {
		i, err := svc.find(ctx, s, list, req.Snapshot, "delete")
		if err == nil {
			facts[i].Selected = true
		}
		return facts, err
	}
	first, err := Choose(req.Before, list, func(l local) (string, time.Time) { return l.Name, l.TakenAt }, svc.Now().In(svc.Zone()))
	chosen := slices.IndexFunc(list, func(l local) bool { return l.Name == first.Name })
	for i, snap := range list {
		// A repaired snapshot has the time of its original.
		facts[i].Selected = snap.TakenAt.Before(first.TakenAt) || (snap.TakenAt.Equal(first.TakenAt) && i < chosen)
	}
	return facts, err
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

func (svc *Service) remove(ctx context.Context, pool *pools.Pool, s Subject, snap local) error {
	if r := s.Replica; r != nil {
		if err := retention.Delete(ctx, svc.Catalog, pool, health.Removal, r.Replica, snap.received); err != nil {
			return err
		}
		event.SnapshotPruned(snap.received.Task, r.Share, snap.Name).Publish(svc.Log)
	}
	for _, t := range s.Tasks {
		if !snap.source.HeldBy(t.Name) {
			continue
		}
		if err := retention.Release(ctx, svc.Catalog, pool, health.Removal, snap.source, t.Name); err != nil {
			return err
		}
		event.SnapshotReleased(t.Name, snap.Name).Publish(svc.Log)
	}
	return nil
}
