package recovery

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"

	"btrmesh/internal/nesting"
	"btrmesh/state"
)

// planLostParts adds the deleted parts of a share whose tasks still expect them. Its latest state c lacks them if a run
// followed the accident.
func (r *rollingBack) planLostParts(ctx context.Context, in rollbackPool, share string, c choice) {
	var planned []string
	for _, part := range c.parts {
		planned = append(planned, path.Join(share, part.Path))
	}
	expected := in.finder.tasksWhere(func(t state.Task) bool { return t.Enabled && !t.Base.IsZero() && nesting.Contains(share, t.Share) })
	slices.SortStableFunc(expected, func(a, b state.Task) int { return cmp.Compare(a.Share, b.Share) })
	for _, t := range expected {
		comesWithOuter := slices.ContainsFunc(r.deleted, func(b *builder) bool { return b.pool == in.Pool && nesting.Contains(b.as, t.Share) })
		if comesWithOuter || slices.Contains(planned, t.Share) {
			continue
		}
		_, isReplaced := in.shares[t.Share]
		if _, err := in.Subvolume(t.ShareUUID); isReplaced || !errors.Is(err, fs.ErrNotExist) {
			continue
		}
		planned = append(planned, t.Share)
		b := r.builderOfTask(in.Pool, in.finder, t, Request{As: t.Share, Accept: Tolerance{Missing: r.req.AllowMissing}}, r.progress)
		if _, err := b.plan(ctx); err != nil { // the state that was asked for is complete without it
			r.result.Notices = append(r.result.Notices, Notice{Kind: PartStaysDeleted, Share: t.Share, Problem: Reason(err)})
			continue
		}
		r.deleted = append(r.deleted, b)
	}
}

// recreate restores a share that is gone. Its tasks follow at their next run.
func (r *rollingBack) recreate(ctx context.Context, b *builder) Change {
	change := Change{Share: b.as, Pool: b.pool.Name, Path: path.Join(b.pool.Path, b.as)}
	var result built
	if r.dry {
		result.choice, change.Err = b.plan(ctx)
		result.notices = result.choice.notices(nil, nil)
	} else {
		result, change.Err = b.build(ctx)
	}
	change.Err = cmp.Or(withoutOtherName(change.Err, ""), result.incomplete(b.as))
	change.Snapshot = result.root.Name
	change.Taken = result.root.Taken
	change.Nested = countFound(result.parts)
	change.Notices = slices.Concat(result.notices, b.continueReplicas(ctx, result, r.progress), taskNotices(b.finder, result))
	return change
}
