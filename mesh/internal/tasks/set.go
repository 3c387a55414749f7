package tasks

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/internal/seq"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Nested returns the tasks that send the subvolumes inside the share of t, as part of its set, to the
// same pool. Outer subvolumes come first.
func (svc *Service) Nested(t state.Task) ([]state.Task, error) {
	if t.Set.IsZero() {
		return nil, nil
	}
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	nested := seq.Filter(all, func(other state.Task) bool {
		samePlace := other.Pool == t.Pool && other.Target == t.Target && other.TargetPool == t.TargetPool
		return samePlace && !other.Set.IsZero() && strings.HasPrefix(other.Share, t.Share+"/")
	})
	slices.SortFunc(nested, func(a, b state.Task) int { return cmp.Compare(a.Share, b.Share) })
	return nested, err
}

// RunSet requests runs of a task and of those for its nested subvolumes.
func (svc *Service) RunSet(t state.Task, full bool) (control.RunStarted, error) {
	nested, err := svc.Nested(t)
	if err != nil {
		return control.RunStarted{}, err
	}
	started, err := svc.Run(t.Name, full)
	for _, inner := range nested {
		if err == nil && inner.Enabled {
			_, err = svc.Run(inner.Name, false)
		}
	}
	return started, err
}

// HandOverSet hands over a share with its nested subvolumes, or nothing if one of them is not ready.
func (svc *Service) HandOverSet(ctx context.Context, t state.Task, dry control.Dry) (control.TaskChange, error) {
	isCurrent := func(inner state.Task) bool { return inner.Phase != task.Archived }
	change, err := svc.changeSet(t, dry, isCurrent, func(member state.Task, dry control.Dry) (control.TaskChange, error) {
		return svc.HandOver(ctx, member.Name, dry)
	})
	for _, goal := range svc.Inventory.ReportOf(svc.Me).Goals {
		inside := !t.Set.IsZero() && goal.Set == t.Set && strings.HasPrefix(goal.Name, t.Share+"/")
		if inside && !slices.ContainsFunc(change.Nested, func(inner control.Task) bool { return inner.Share == goal.Name }) {
			change.Warnings = append(change.Warnings, "the handover omits "+goal.Name+", which has no copy in that pool")
		}
	}
	return change, err
}

// TakeBackSet undoes HandOverSet.
func (svc *Service) TakeBackSet(ctx context.Context, t state.Task, dry control.Dry) (control.TaskChange, error) {
	inHandover := func(inner state.Task) bool { return lifecycle.PhaseOf(inner).InHandover() }
	return svc.changeSet(t, dry, inHandover, func(member state.Task, dry control.Dry) (control.TaskChange, error) {
		return svc.TakeBack(ctx, member, dry)
	})
}

// changeSet applies do to t and the nested tasks that include accepts, after a dry run for the latter.
func (svc *Service) changeSet(
	t state.Task, dry control.Dry, include func(state.Task) bool, do func(state.Task, control.Dry) (control.TaskChange, error),
) (change control.TaskChange, err error) {
	nested, err := svc.Nested(t)
	nested = seq.Filter(nested, include)
	for _, inner := range nested {
		if err == nil {
			_, err = do(inner, control.Dry{DryRun: true})
		}
	}
	if err == nil {
		change, err = do(t, dry)
	}
	for _, inner := range nested {
		if err == nil {
			_, err = do(inner, dry)
			change.Nested = append(change.Nested, svc.View.Task(inner))
		}
	}
	return change, err
}
