package snapshots

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/catalog"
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

// Edit is a task with the settings that it is about to get.
type Edit struct {
	Task     state.Task
	Settings task.Settings
}

// Pruning counts the snapshots that tasks would delete with their new settings. It returns nil if these all
// keep at least as much.
func (svc *Service) Pruning(ctx context.Context, changes []Edit) (*Pruning, error) {
	byPool := map[btrfs.UUID][]state.Task{}
	var onTargets []state.Task
	for _, c := range changes {
		t := c.Task
		onSource := keepsLess(c.Settings.SourceRetention(), t.SourceRetention())
		onTarget := keepsLess(c.Settings.KeepTarget, t.KeepTarget)
		t.Settings = c.Settings
		if onSource || onTarget {
			byPool[t.Pool] = append(byPool[t.Pool], t)
		}
		if onTarget {
			onTargets = append(onTargets, t)
		}
	}
	if len(byPool) == 0 {
		return nil, nil
	}
	pruning := &Pruning{}
	for _, tasks := range byPool {
		count, err := svc.countUnkeptOnSource(ctx, tasks)
		if err != nil {
			return nil, err
		}
		pruning.Source += count
	}
	pruning.Target = svc.countUnkeptOnTargets(ctx, onTargets)
	return pruning, nil
}

// countUnkeptOnSource adds up the snapshots that each of the tasks of one pool would release.
func (svc *Service) countUnkeptOnSource(ctx context.Context, tasks []state.Task) (int64, error) {
	if !svc.Pools.Of(tasks[0].Pool, tasks[0].PoolName).Usable(false) {
		return 0, nil
	}
	pool, leave, err := svc.Pools.Look(ctx, svc.poolOf(Subject{Tasks: tasks}))
	if err != nil {
		return 0, err
	}
	defer leave()
	plans, err := svc.planRetentions(ctx, pool, tasks)
	if err != nil {
		return 0, err
	}
	var count int64
	for _, retention := range plans {
		count += int64(len(seq.Filter(retention.Items, func(item catalog.Item) bool { return len(item.KeptBy) == 0 })))
	}
	return count, nil
}

// countUnkeptOnTargets returns nil if any target cannot be asked.
func (svc *Service) countUnkeptOnTargets(ctx context.Context, tasks []state.Task) *int64 {
	var count int64
	for _, t := range tasks {
		listing := svc.onTarget(ctx, t, t.KeepTarget)
		if len(listing.Gaps) > 0 {
			return nil
		}
		count += int64(len(seq.Filter(listing.Items, func(s Snapshot) bool { return len(s.Copies[0].KeptBy) == 0 })))
	}
	return &count
}

// keepsLess reports whether any count of a policy is lower than before.
func keepsLess(policy, before string) bool {
	a, _ := plan.ParseKeep(policy) // validated by the caller
	b, unreadable := plan.ParseKeep(before)
	return unreadable != nil || a.Union(b) != a
}
