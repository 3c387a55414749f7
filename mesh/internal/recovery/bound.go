package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/binding"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/state/task"
)

// boundShare is a live subvolume with the tasks that keep its history.
type boundShare struct {
	btrfs.Share
	tasks    []state.Task // as stored, enabled ones first
	bindings []binding.Result
	// namesake means that it has only the name of the share of those tasks, which is gone.
	namesake bool
}

// boundShares returns the subvolumes of a pool that have a task, by name.
func (svc *Service) boundShares(ctx context.Context, pool *pools.Pool) (map[string]boundShare, error) {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	slices.SortStableFunc(all, func(a, b state.Task) int { return trueFirst(a.Enabled, b.Enabled) })
	shares := map[string]boundShare{}
	for _, t := range all {
		if t.Pool != pool.UUID || t.Phase == task.Archived || !lifecycle.KindOf(t).OfShare() {
			continue
		}
		found, err := binding.Resolve(ctx, pool, svc.Store, svc.Catalog.In(pool), t)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, btrfs.ErrNotSubvolume) || errors.Is(err, runs.ErrNamesake) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("find the share of %s: %w", t.Name, err)
		}
		namesake := found.Relation == binding.Unrelated
		s, known := shares[found.Share.Name]
		if known && namesake && !s.namesake {
			continue
		}
		if !known || s.namesake != namesake {
			s = boundShare{Share: found.Share, namesake: namesake}
		}
		s.tasks = append(s.tasks, t)
		s.bindings = append(s.bindings, found)
		shares[s.Name] = s
	}
	return shares, nil
}

// bind stores that the tasks of s refer to it, and returns them. It must be about to equal, or already equal, a
// snapshot of their history.
func (svc *Service) bind(s boundShare) ([]state.Task, error) {
	bound := make([]state.Task, len(s.tasks))
	err := svc.Store.Update(func(tx *state.Tx) error {
		for i, found := range s.bindings {
			if found.Relation != binding.Same {
				found.Relation = binding.Descendant
			}
			err := tx.ChangeTask(s.tasks[i].Name, func(t *state.Task) {
				found.Apply(t)
				bound[i] = *t
			})
			if err != nil {
				return fmt.Errorf("update task %s: %w", s.tasks[i].Name, err)
			}
		}
		return nil
	})
	return bound, err
}
