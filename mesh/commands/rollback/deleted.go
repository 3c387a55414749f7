package rollback

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"

	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/sharetree"
)

// planLostParts adds the deleted parts of a share whose tasks still expect them. Its latest state c lacks them if a run
// followed the accident.
func (r *rollingBack) planLostParts(ctx context.Context, in rollbackPool, target revert.Target, c restore.Choice) {
	var covered []string
	for _, part := range c.Parts {
		covered = append(covered, path.Join(target.Share, part.Path))
	}
	for _, t := range in.finder.TasksIn(target.Name()) {
		isExpected := t.Enabled && !t.Base.IsZero()
		recreated := sharetree.Arrange(r.deleted, func(o *restore.Order) (pool, name string) { return o.Pool.Name, o.As })
		if !isExpected || recreated.At(in.Name, t.Share).IsCovered() || slices.Contains(covered, t.Share) {
			continue
		}
		_, isReplaced := in.shares[t.Share]
		if _, err := in.Subvolume(t.ShareUUID); isReplaced || !errors.Is(err, fs.ErrNotExist) {
			continue
		}
		covered = append(covered, t.Share)
		o := r.orderOf(in, t, t.Share, restore.Selector{})
		if _, err := o.PrepareNew(ctx); err != nil { // the state that was asked for is complete without it
			r.result.Notices = append(r.result.Notices, finding.Notice{Share: t.Share, Finding: finding.PartStaysDeleted{Problem: restore.Reason(err)}})
			continue
		}
		r.deleted = append(r.deleted, o)
	}
}

// recreate restores a share that is gone. Its tasks follow at their next run.
func (r *rollingBack) recreate(ctx context.Context, o *restore.Order) revert.Change {
	p, err := o.PrepareNew(ctx)
	result := restore.Built{Planned: p}
	if err == nil && !r.dry {
		result, err = o.CreateForTask(ctx, p)
	}
	// Scripts read these among the warnings of the whole command.
	namesLastCopy := finding.Is[finding.NoLongerCopied]
	r.result.Notices = append(r.result.Notices, seq.Filter(result.Notices, namesLastCopy)...)
	result.Notices = slices.DeleteFunc(result.Notices, namesLastCopy)
	return revert.Change{
		Share: o.As, Pool: o.Pool.Name, Path: path.Join(o.Pool.Path, o.As), Nested: restore.CountFound(result.Parts),
		Snapshot: result.Root.Name, Taken: result.Root.Taken, Plan: result.Plan, Notices: result.Notices,
		Err: cmp.Or(restore.WithTaskRestore(err, *o.Task, o.Snapshot), result.Incomplete(o.As)),
	}
}
