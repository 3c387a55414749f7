package snapshots

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/internal/model"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/pools"
)

// Acknowledge ends the alarms of one local snapshot. Without a name, the subject must have only one such snapshot.
func (svc *Service) Acknowledge(ctx context.Context, s Subject, snapshot string, dry control.Dry) (control.SnapshotChange, error) {
	return svc.change(ctx, s, func(pool *pools.Pool, list []catalog.Item, result *control.SnapshotChange) error {
		if snapshot != "" {
			i, err := svc.find(ctx, s, list, snapshot, "acknowledge")
			if err != nil {
				return err
			}
			list = list[i : i+1]
		}
		alarmed := seq.Filter(list, func(item catalog.Item) bool { return len(alarmsOf(item)) > 0 })
		if len(alarmed) > 1 {
			several := control.Usage("%s has %d alarms. Acknowledge each of them by its snapshot.", s.Name, len(alarmed))
			for _, item := range alarmed {
				several = several.Hint(shell.Command("sudo btrmesh snapshot acknowledge %s %s", s.Name, item.Name))
			}
			return several
		}
		result.Plan = dry.Would("acknowledge %s of %s", control.Count(int64(len(alarmed)), "alarm"), s.Name)
		return svc.acknowledge(pool, alarmed, dry, result, model.MassChange, model.AbandonedBranch)
	})
}

// AcknowledgeMassChanges ends all mass-change alarms of a subject.
func (svc *Service) AcknowledgeMassChanges(ctx context.Context, s Subject, dry control.Dry) (control.SnapshotChange, error) {
	return svc.change(ctx, s, func(pool *pools.Pool, list []catalog.Item, result *control.SnapshotChange) error {
		err := svc.acknowledge(pool, list, dry, result, model.MassChange)
		result.Plan = dry.Would("acknowledge %s of %s", control.Count(int64(len(result.Snapshots)), "mass change"), s.Name)
		return err
	})
}

func (svc *Service) acknowledge(
	pool *pools.Pool, list []catalog.Item, dry control.Dry, result *control.SnapshotChange, kinds ...model.AlarmKind,
) error {
	snapshots := svc.Catalog.In(pool)
	for _, item := range list {
		for _, alarm := range alarmsOf(item) {
			if !slices.Contains(kinds, alarm.Kind) {
				continue
			}
			result.Snapshots = slices.Compact(append(result.Snapshots, item.Name))
			if pin, pinned := item.Pin(model.PinGuard); pinned {
				result.Pin = cmp.Or(result.Pin, renderPin(snapshots.Acknowledged(pin)))
			}
			if dry.DryRun {
				continue
			}
			if err := snapshots.Acknowledge(item.Snapshot, alarm.Kind); err != nil {
				return fmt.Errorf("acknowledge %s: %w", item.Name, err)
			}
		}
	}
	result.Unchanged = len(result.Snapshots) == 0
	return nil
}

func alarmsOf(item catalog.Item) []model.Alarm { return model.Alarms([]model.Snapshot{item.Snapshot}) }
