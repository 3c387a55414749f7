package snapshots

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/internal/model"
	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// undoSeconds is how long a restore of files can be undone.
const undoSeconds = 7 * 24 * 3600

// SaveForUndo takes and pins a snapshot of the share of tasks before files in it are overwritten, and returns
// its name. The next run sends it.
func (svc *Service) SaveForUndo(ctx context.Context, tasks []state.Task) (string, error) {
	t := tasks[max(0, slices.IndexFunc(tasks, func(t state.Task) bool { return t.Enabled }))]
	change, err := svc.change(ctx, Subject{Name: t.Share, Tasks: tasks}, func(pool *pools.Pool, before []catalog.Item) (Change, error) {
		snap, err := svc.Capture(ctx, pool, t)
		if err != nil {
			return Change{}, svc.Contact.Explainer(t.Target, t).Explain(err)
		}
		pin, err := svc.newPin(model.PinUndo, PinTerms{ForSeconds: undoSeconds})
		if err != nil {
			return Change{}, err
		}
		pin.Extra = !slices.ContainsFunc(before, func(item catalog.Item) bool {
			old, _ := item.Pin(model.PinUndo)
			return item.Local == snap.UUID && !old.Extra
		})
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
