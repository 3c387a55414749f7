package policy

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/facts/effective"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Swap puts one pool or vault in the place of another.
type Swap struct {
	Old, New     state.PolicyTarget
	IsToDisk     bool     // New may be unplugged
	PlannedPools []string // see Request
}

// Swapped is the result of ReplacePlace.
type Swapped struct {
	Placed     []Placed
	OtherTasks []string // that still send to the old place, because no policy names it for them
}

// ReplacePlace makes the policies that name a place name another instead. That gets the settings of the old place and of
// its copies. It deletes no snapshot.
func (svc *Service) ReplacePlace(ctx context.Context, swap Swap, dry bool) (Swapped, error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return Swapped{}, err
	}
	defer done()
	edits := swap.editsOf(r.policies)
	if len(edits) == 0 {
		return Swapped{}, problem.Usage("no policy names this place, so add tasks to the new one yourself.").Hint(hint.TaskList)
	}
	old := r.places[swap.Old]
	layer := old.Values.Layer(old.Keys &^ swap.unfitKeys())
	if err := svc.Store.Change(dry, func(tx *state.Tx) error { return tx.SetPlaceSettings(swap.New, layer) }); err != nil {
		return Swapped{}, fmt.Errorf("store the settings of the new place: %w", err)
	}
	r.places[swap.New] = layer
	r.plannedPools = swap.PlannedPools
	r.swap = &swap
	for _, req := range edits {
		if _, err := svc.storeEdit(ctx, &r, req, dry); err != nil {
			return Swapped{}, err
		}
	}
	swapped := Swapped{Placed: placed(svc.reconcile(ctx, r, dry))}
	for _, t := range withoutArchived(r.tasks) {
		if t.Place() == swap.Old {
			swapped.OtherTasks = append(swapped.OtherTasks, t.Name)
		}
	}
	return swapped, nil
}

func (s Swap) editsOf(policies []state.Policy) (edits []Request) {
	for _, p := range policies {
		if !slices.Contains(p.Targets, s.Old) {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(p.Targets), func(to state.PolicyTarget) bool { return to == s.Old || to == s.New })
		edits = append(edits, Request{Name: p.Name, Targets: append(others, s.New)})
	}
	return edits
}

// unfitKeys returns the settings that do not suit the kind of the new place.
func (s Swap) unfitKeys() (keys task.Keys) {
	keys = keys.With(task.KeyIgnore|task.KeyIgnoreCaches, !model.IsVault(s.New.Pool))
	return keys.With(task.KeyAway, !s.IsToDisk)
}

// swappedSettings returns the settings of a task that is added to the new place of a swap, and otherwise fresh.
func (r records) swappedSettings(added state.Task, fresh effective.Settings) effective.Settings {
	if r.swap == nil || added.Place() != r.swap.New {
		return fresh
	}
	i := slices.IndexFunc(r.tasks, func(t state.Task) bool {
		return t.Place() == r.swap.Old && t.Policy == added.Policy && t.PoolName == added.PoolName && t.Share == added.Share
	})
	if i < 0 {
		return fresh
	}
	own := r.tasks[i].OwnSettings()
	return fresh.Choose(own.Keys&^r.swap.unfitKeys(), own.Values)
}
