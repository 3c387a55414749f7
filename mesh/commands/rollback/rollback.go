package rollback

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Request selects shares and their state. At most one of BeforeAlarm, Undo and Resume is set, and then To is unused.
type Request struct {
	Shares      []revert.Target // with BeforeAlarm, none means those of the latest incident
	To          restore.Selector
	BeforeAlarm bool
	Undo        bool
	Resume      bool

	// AllowMissing leaves a nested subvolume as it is if it cannot be rolled back. With BeforeAlarm, it also passes over
	// a newer pin in a place that cannot be searched.
	AllowMissing bool
	// Exact leaves a deleted part deleted if the latest snapshot lacks it.
	Exact bool

	// FindCasualties is required with BeforeAlarm. It is called once the alarms are known.
	FindCasualties func(context.Context) ([]revert.Casualty, error)
}

// Rollback returns the work of making shares equal to earlier snapshots, in place. It checks all shares before it
// changes one.
func (svc *Service) Rollback(req Request) revert.Work {
	type options struct {
		to                                             string
		beforeAlarm, undo, resume, allowMissing, exact bool
	}
	job := revert.NewJob("rollback", revert.NamesOf(req.Shares),
		options{req.To.Text, req.BeforeAlarm, req.Undo, req.Resume, req.AllowMissing, req.Exact})
	return svc.Reverts.NewWork(job, func(ctx context.Context, p restore.Progress, dry bool) (revert.Changes, error) {
		done, err := svc.Reverts.TakeTurn(ctx, p, dry)
		if err != nil {
			return revert.Changes{}, err
		}
		defer done()
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		r := &rollingBack{Service: svc, staging: revert.NewStaging(p, dry), progress: p, dry: dry, req: req, cancel: cancel}
		defer r.close()
		err = r.run(ctx)
		return r.result, err
	})
}

// rollingBack is one execution of a Request.
type rollingBack struct {
	*Service
	staging  *revert.Staging
	progress restore.Progress
	dry      bool
	req      Request
	cancel   context.CancelCauseFunc // is called if a pool is unmounted

	leaves  []func() // of the open pools
	plans   []*revert.Plan
	deleted []*restore.Order // for the shares that are gone
	result  revert.Changes
}

// rollbackPool is a pool with what a rollback needs to know about it.
type rollbackPool struct {
	*pools.Pool
	shares     map[string]revert.BoundShare
	reversions catalog.Reversions
	finder     *restore.Finder
}

func (r *rollingBack) close() {
	for _, leave := range r.leaves {
		leave()
	}
	r.staging.Close()
}

func (r *rollingBack) run(ctx context.Context) error {
	targets, err := r.targets(ctx)
	if err != nil {
		return err
	}
	if err := r.req.checkFolders(targets); err != nil {
		return err
	}
	r.progress.Step("looking for snapshots")
	for len(targets) > 0 {
		isSamePool := func(t revert.Target) bool { return t.Pool == targets[0].Pool }
		inPool := seq.Filter(targets, isSamePool)
		if err := r.planPool(ctx, inPool); err != nil {
			return err
		}
		targets = targets[len(inPool):]
	}
	if err := r.staging.Stage(ctx, r.plans...); err != nil {
		return err
	}
	r.keepCasualties(ctx)
	return r.apply(ctx)
}

// targets returns the requested shares, sorted by pool and name.
func (r *rollingBack) targets(ctx context.Context) ([]revert.Target, error) {
	targets := slices.Clone(r.req.Shares)
	if r.req.BeforeAlarm {
		alarmed, err := r.alarmedShares(ctx)
		if err != nil {
			return nil, err
		}
		r.result.Casualties, r.result.CasualtiesErr = r.req.FindCasualties(ctx)
		if len(targets) == 0 {
			targets = r.inLatestIncident(alarmed)
		}
		if len(targets) == 0 {
			return nil, errNoAlarm("no share of " + r.Name())
		}
	}
	slices.SortFunc(targets, func(a, b revert.Target) int {
		return cmp.Or(cmp.Compare(a.PoolName, b.PoolName), cmp.Compare(a.Share, b.Share))
	})
	return slices.Compact(targets), nil
}

// openPool opens the pool of some targets until the rollback ends, and returns a task for each.
func (r *rollingBack) openPool(ctx context.Context, targets []revert.Target) (rollbackPool, []state.Task, error) {
	pool, leave, err := r.Pools.Use(ctx, r.Pools.Of(targets[0].Pool, targets[0].PoolName), r.cancel)
	if err != nil {
		return rollbackPool{}, nil, err
	}
	r.leaves = append(r.leaves, leave)
	in := rollbackPool{Pool: pool}
	if in.shares, err = r.Reverts.BoundShares(ctx, pool); err != nil {
		return rollbackPool{}, nil, err
	}
	if in.reversions, err = r.Catalog.In(pool).Reversions(); err != nil {
		return rollbackPool{}, nil, err
	}
	tasks := make([]state.Task, len(targets))
	for i, target := range targets {
		if tasks[i], err = r.taskOf(in, target.Share); err != nil {
			return rollbackPool{}, nil, err
		}
	}
	if in.finder, err = r.findSnapshots(ctx, pool, tasks); err != nil {
		return rollbackPool{}, nil, err
	}
	return in, tasks, nil
}

func (r *rollingBack) planPool(ctx context.Context, targets []revert.Target) error {
	in, tasks, err := r.openPool(ctx, targets)
	if err != nil {
		return err
	}
	var covered []string
	for i, target := range targets {
		if sharetree.OfNames(covered).At(target.Share).IsCovered() {
			continue
		}
		includesNested, err := r.planShare(ctx, in, target, tasks[i])
		if err != nil {
			return err
		}
		if includesNested {
			covered = append(covered, target.Share)
		}
	}
	return nil
}

// findSnapshots returns a finder for the shares of tasks. It asks no other appliance if local snapshots suffice.
func (r *rollingBack) findSnapshots(ctx context.Context, pool *pools.Pool, tasks []state.Task) (*restore.Finder, error) {
	if r.req.Undo || r.req.Resume {
		f := r.Restores.NewFinder(ctx)
		return f, r.Restores.ReadOwn(ctx, f, pool)
	}
	f, err := r.Restores.FindCopiesOf(ctx, pool, tasks...)
	if err != nil {
		return nil, err
	}
	if r.req.BeforeAlarm { // any place may have the deciding pin
		f.AwaitLate()
	} else if r.req.To.IsNewest() {
		f.SkipSavedStates()
	}
	return f, nil
}

// taskOf returns a task that has the history of a share, which may be gone.
func (r *rollingBack) taskOf(in rollbackPool, share string) (state.Task, error) {
	if live, found := in.shares[share]; found {
		return live.Tasks[0], nil
	}
	all, err := state.Read(r.Store, (*state.Tx).Tasks)
	if err != nil {
		return state.Task{}, fmt.Errorf("read tasks: %w", err)
	}
	for _, t := range all {
		if t.Pool != in.UUID || t.Share != share || t.Phase == task.Archived || !lifecycle.KindOf(t).OfShare() {
			continue
		}
		for name, live := range in.shares {
			if live.UUID == t.ShareUUID { // no run has noticed it yet
				return state.Task{}, problem.Errorf(problem.CodeShareNotFound, "%s has been renamed to %s.", share, name).
					Hint(hint.SnapshotList.For(t.Name))
			}
		}
		return t, nil
	}
	return state.Task{}, problem.Errorf(problem.CodeSnapshotNotFound, "%s is not protected, so it has no snapshots to return to.", share).
		Hint(hint.Protect.For(share))
}

// destination is the state that a share returns to.
type destination struct {
	restore.Selector
	isAttack bool // it precedes an attack with evidence
}

// planShare adds the work for one share. It reports whether that includes the subvolumes inside the share.
func (r *rollingBack) planShare(ctx context.Context, in rollbackPool, target revert.Target, t state.Task) (includesNested bool, err error) {
	share := target.Share
	live, exists := in.shares[share]
	switch {
	case target.Folder != "" && (!exists || live.Namesake):
		return false, errFolderWithoutShare(target)
	case !exists && (r.req.Undo || r.req.Resume):
		return false, fail.ShareGone(share, r.Name())
	case r.req.Resume:
		return true, r.resumeShare(ctx, in, live, target.Folder)
	case r.req.Undo:
		return true, r.planUndo(ctx, in, live, target.Folder)
	}
	back := destination{Selector: r.req.To}
	back.PartsUntil = back.Before
	if r.req.BeforeAlarm {
		var isOpen bool
		if back, isOpen, err = r.beforeAlarm(ctx, in, share, t); err != nil || !isOpen {
			return false, err
		}
	}
	o := r.orderOf(in, t, share, back.Selector)
	o.Folder = target.Folder
	if !exists {
		r.deleted = append(r.deleted, o)
		return true, nil
	}
	o.Purpose = restore.ForRollback
	c, err := o.Prepare(ctx)
	if err != nil {
		return false, err
	}
	p := &revert.Plan{Fetcher: o.Fetcher, Kind: model.RolledBack, Folder: target.Folder, BeforeAlarm: r.req.BeforeAlarm}
	if last, found := in.reversions.OfFolder(live.UUID, p.Folder); found && last.Snapshot == c.Root.Name { // the command is repeated
		p.Notices = append(p.Notices, revert.InterimPins(in.finder, last)...)
	}
	p.KeepsReadable = back.isAttack
	r.plans = append(r.plans, p)
	if back.IsNewest() && !r.req.Exact {
		r.planLostParts(ctx, in, target, c.Choice)
	}
	return true, p.Match(ctx, o, in.shares, live, c)
}

func (r *rollingBack) orderOf(in rollbackPool, t state.Task, share string, which restore.Selector) *restore.Order {
	t.Share = share // no run may have noticed a rename yet
	req := restore.Request{Snapshot: which, As: share, Accept: restore.Tolerance{Missing: r.req.AllowMissing}}
	return r.Restores.NewFetcher(in.finder, in.Pool, r.progress).OrderOfTask(t, req)
}

// addUnchanged reports a share for which an earlier command has done the work.
func (r *rollingBack) addUnchanged(in rollbackPool, live revert.BoundShare, folder string, notices ...finding.Notice) {
	change := revert.Change{Share: live.Name, Folder: folder, Pool: in.Name, Path: live.Path, InPlace: true, Unchanged: true}
	if last, found := in.reversions.OfFolder(live.UUID, folder); found {
		change = revert.DescribeRecorded(in.Pool, live.Share, last)
		change.Notices = revert.InterimPins(in.finder, last)
	}
	change.Notices = append(change.Notices, notices...)
	r.result.Shares = append(r.result.Shares, change)
}

// apply records all reversions before it carries out the first, so that a crash leaves none forgotten.
func (r *rollingBack) apply(ctx context.Context) error {
	for _, o := range r.deleted {
		if _, err := o.PrepareNew(ctx); err != nil {
			return err
		}
	}
	first := len(r.result.Shares)
	begun := make([]revert.Attempt, len(r.plans))
	for i, p := range r.plans {
		change := p.Describe()
		if !change.Unchanged {
			change.SavedUntil = r.Reverts.SavedPin(p).Until
		}
		if !change.Unchanged && !r.dry {
			begun[i], change.Err = r.Reverts.Begin(ctx, p)
			change.Saved = begun[i].Saved
		}
		r.result.Shares = append(r.result.Shares, change)
	}
	for i, a := range begun {
		if change := &r.result.Shares[first+i]; len(a.Parts) > 0 {
			change.Err = r.Reverts.Finish(ctx, &a, r.progress)
			change.Notices = append(change.Notices, a.Notices()...)
		}
	}
	for _, o := range r.deleted {
		r.result.Shares = append(r.result.Shares, r.recreate(ctx, o))
	}
	return r.result.Failure()
}
