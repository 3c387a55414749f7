package snapshots

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/state"
)

// SaveForUndo takes a snapshot of the share of tasks around a restore of files, pins it for at
// least keep, and returns its name. The next run sends it.
func (svc *Service) SaveForUndo(ctx context.Context, tasks []state.Task, keep time.Duration) (string, error) {
	t := tasks[max(0, slices.IndexFunc(tasks, func(t state.Task) bool { return t.Enabled }))]
	change, err := svc.change(ctx, Subject{Name: t.Share, Tasks: tasks}, func(pool *pools.Pool, before []catalog.Item) (Change, error) {
		snap, err := svc.Capture(ctx, pool, t)
		if err != nil {
			return Change{}, svc.Contact.Explainer(t.Target, t).Explain(err)
		}
		now := svc.Now()
		pin := model.Pin{Kind: model.PinUndo, CreatedAt: now, Until: now.Add(keep), Extra: true}
		if i := slices.IndexFunc(before, func(item catalog.Item) bool { return item.Local == snap.UUID }); i >= 0 {
			old, _ := before[i].Pin(model.PinUndo)
			pin.Extra = old.Extra
			if old.Until.After(pin.Until) {
				pin = old
			}
		}
		if err := svc.Catalog.In(pool).AddPin(snap.UUID, pin); err != nil {
			return Change{}, fmt.Errorf("pin %s: %w", snap.Name, err)
		}
		return Change{Snapshots: []string{snap.Name}}, nil
	})
	if err != nil {
		return "", err
	}
	return change.Snapshots[0], nil
}
