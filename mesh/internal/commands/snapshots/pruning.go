package snapshots

import (
	"cmp"
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/support/seq"
	"btrmesh/mesh/internal/facts/catalog"
	"btrmesh/mesh/plan"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Pruning counts the snapshots that a change of retention deletes.
type Pruning struct {
	Source int64
	Target *int64   // nil if the target cannot be asked
	Unkept []Unkept // oldest first
}

// Unkept is a snapshot that retention would delete in one pool.
type Unkept struct {
	Share, Name string
	Taken       time.Time
	Holder      certs.ID
	Pool        string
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
	var unkept []Unkept
	for _, tasks := range byPool {
		list, err := svc.unkeptOnSource(ctx, tasks)
		if err != nil {
			return nil, err
		}
		unkept = append(unkept, list...)
	}
	pruning := &Pruning{Source: int64(len(unkept))}
	held, complete := svc.unkeptOnTargets(ctx, onTargets)
	if complete {
		pruning.Target = new(int64(len(held)))
	}
	unkept = append(unkept, held...)
	slices.SortStableFunc(unkept, func(a, b Unkept) int {
		return cmp.Or(a.Taken.Compare(b.Taken), cmp.Compare(a.Share, b.Share))
	})
	pruning.Unkept = unkept
	return pruning, nil
}

// unkeptOnSource lists the snapshots that each of the tasks of one pool would release.
func (svc *Service) unkeptOnSource(ctx context.Context, tasks []state.Task) ([]Unkept, error) {
	if !svc.Pools.Of(tasks[0].Pool, tasks[0].PoolName).Usable(false) {
		return nil, nil
	}
	pool, leave, err := svc.Pools.Look(ctx, svc.poolOf(Subject{Tasks: tasks}))
	if err != nil {
		return nil, err
	}
	defer leave()
	plans, err := svc.planRetentions(ctx, pool, tasks)
	if err != nil {
		return nil, err
	}
	var unkept []Unkept
	for i, retention := range plans {
		for _, item := range seq.Filter(retention.Items, func(item catalog.Item) bool { return len(item.KeptBy) == 0 }) {
			unkept = append(unkept, Unkept{
				Share: tasks[i].Share, Name: item.Name, Taken: item.Taken, Holder: svc.Me, Pool: pool.Name,
			})
		}
	}
	return unkept, nil
}

// unkeptOnTargets lists the snapshots that the targets would delete. It stops at a target that cannot be asked.
func (svc *Service) unkeptOnTargets(ctx context.Context, tasks []state.Task) (unkept []Unkept, complete bool) {
	for _, t := range tasks {
		listing := svc.onTarget(ctx, t, t.KeepTarget)
		if len(listing.Gaps) > 0 {
			return unkept, false
		}
		for _, s := range seq.Filter(listing.Items, func(s Snapshot) bool { return len(s.Copies[0].KeptBy) == 0 }) {
			unkept = append(unkept, Unkept{
				Share: t.Share, Name: s.Name, Taken: s.Taken, Holder: t.Target, Pool: t.TargetPool,
			})
		}
	}
	return unkept, true
}

// keepsLess reports whether any count of a policy is lower than before.
func keepsLess(policy, before string) bool {
	a, _ := plan.ParseKeep(policy) // validated by the caller
	b, unreadable := plan.ParseKeep(before)
	return unreadable != nil || a.Union(b) != a
}
