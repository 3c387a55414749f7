package snapshots

import (
	"context"

	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/plan"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Pruning counts the snapshots that a change of retention deletes.
type Pruning struct {
	Source int64
	Target *int64 // nil if the target cannot be asked
}

// Pruning counts the snapshots that t would delete with other settings. It returns nil if these keep at
// least as much.
func (svc *Service) Pruning(ctx context.Context, t state.Task, settings task.Settings) (*Pruning, error) {
	onSource := keepsLess(settings.SourceRetention(), t.SourceRetention())
	onTarget := keepsLess(settings.KeepTarget, t.KeepTarget)
	if !onSource && !onTarget {
		return nil, nil
	}
	pruning := &Pruning{Target: new(int64)}
	t.Settings = settings
	if svc.Pools.Of(t.Pool, t.PoolName).Usable(false) {
		list, err := svc.listLocal(ctx, Subject{Tasks: []state.Task{t}})
		if err != nil {
			return nil, err
		}
		pruning.Source = countUnkept(list)
	}
	if onTarget {
		pruning.Target = nil
		if listing := svc.onTarget(ctx, t, t.KeepTarget); len(listing.Gaps) == 0 {
			pruning.Target = new(countUnkept(listing.Items))
		}
	}
	return pruning, nil
}

// keepsLess reports whether any count of a policy is lower than before.
func keepsLess(policy, before string) bool {
	a, _ := plan.ParseKeep(policy) // validated by the caller
	b, unreadable := plan.ParseKeep(before)
	return unreadable != nil || a.Union(b) != a
}

func countUnkept(list []Snapshot) int64 {
	return int64(len(seq.Filter(list, func(s Snapshot) bool { return len(s.Copies[0].KeptBy) == 0 })))
}
