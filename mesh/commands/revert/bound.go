package revert

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// BoundShare is a live subvolume with the tasks that keep its history.
type BoundShare struct {
	btrfs.Share
	Tasks []state.Task   // as stored, enabled ones first
	found []shares.Found // corresponds to tasks
	// Namesake means that it has only the name of the share of those tasks, which is gone.
	Namesake bool
}

// BoundShares returns the subvolumes of a pool that have a task, by name.
func (svc *Service) BoundShares(ctx context.Context, pool *pools.Pool) (map[string]BoundShare, error) {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	slices.SortStableFunc(all, func(a, b state.Task) int { return seq.TrueFirst(a.Enabled, b.Enabled) })
	byName := map[string]BoundShare{}
	for _, t := range all {
		if t.Pool != pool.UUID || t.Phase == task.Archived || !lifecycle.KindOf(t).OfShare() {
			continue
		}
		found, err := svc.Catalog.In(pool).Find(ctx, t)
		if shares.IsGone(err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("find the share of %s: %w", t.Name, err)
		}
		namesake := !found.Relation.Continues()
		s, known := byName[found.Subvolume.Name]
		if known && namesake && !s.Namesake {
			continue
		}
		if !known || s.Namesake != namesake {
			s = BoundShare{Share: found.Subvolume, Namesake: namesake}
		}
		s.Tasks = append(s.Tasks, t)
		s.found = append(s.found, found)
		byName[s.Name] = s
	}
	return byName, nil
}

// bind stores that the tasks of s refer to it, and returns them. It must be about to equal, or already equal, a
// snapshot of their history.
func (svc *Service) bind(s BoundShare) ([]state.Task, error) {
	bound := make([]state.Task, len(s.Tasks))
	err := svc.Store.Update(func(tx *state.Tx) error {
		for i, found := range s.found {
			if found.Relation != shares.Same {
				found.Relation = shares.Descendant
			}
			var err error
			if bound[i], err = shares.Bind(tx, s.Tasks[i].Name, found); err != nil {
				return fmt.Errorf("update task %s: %w", s.Tasks[i].Name, err)
			}
		}
		return nil
	})
	return bound, err
}
