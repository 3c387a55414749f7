package recovery

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"

	"btrmesh/internal/snapshot/nesting"
	"btrmesh/state"
)

// planLostParts adds the deleted parts of a share whose tasks still expect them. Its latest state c lacks them if a run
// followed the accident.
func (r *rollingBack) planLostParts(ctx context.Context, in rollbackPool, target Target, c choice) {
	var covered []string
	for _, part := range c.parts {
		covered = append(covered, path.Join(target.Share, part.Path))
	}
	expected := in.finder.tasksWhere(func(t state.Task) bool {
		return t.Enabled && !t.Base.IsZero() && nesting.Contains(target.name(), t.Share)
	})
	slices.SortStableFunc(expected, func(a, b state.Task) int { return cmp.Compare(a.Share, b.Share) })
	for _, t := range expected {
		comesWithOuter := slices.ContainsFunc(r.deleted, func(o *order) bool { return o.pool == in.Pool && nesting.Contains(o.As, t.Share) })
		if comesWithOuter || slices.Contains(covered, t.Share) {
			continue
		}
		_, isReplaced := in.shares[t.Share]
		if _, err := in.Subvolume(t.ShareUUID); isReplaced || !errors.Is(err, fs.ErrNotExist) {
			continue
		}
		covered = append(covered, t.Share)
		o := r.orderOf(in, t, t.Share, Selector{})
		if _, err := o.planNew(ctx); err != nil { // the state that was asked for is complete without it
			r.result.Notices = append(r.result.Notices, Notice{Kind: PartStaysDeleted, Share: t.Share, Problem: Reason(err)})
			continue
		}
		r.deleted = append(r.deleted, o)
	}
}

// recreate restores a share that is gone. Its tasks follow at their next run.
func (r *rollingBack) recreate(ctx context.Context, o *order) Change {
	p, err := o.planNew(ctx)
	result := built{planned: p}
	if err == nil && !r.dry {
		result, err = o.createForTask(ctx, p)
	}
	if err == nil {
		r.result.Notices = append(r.result.Notices, o.stoppedParts(result.choice)...)
	}
	return Change{
		Share: o.As, Pool: o.pool.Name, Path: path.Join(o.pool.Path, o.As), Nested: countFound(result.parts),
		Snapshot: result.root.Name, Taken: result.root.Taken, Plan: result.plan, Notices: result.notices,
		Err: cmp.Or(withTaskRestore(err, *o.task, o.Snapshot), result.incomplete(o.As)),
	}
}
