package recovery

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/fail"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/catalog"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/mesh/pools"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Target is a local share. It may have been deleted.
type Target struct {
	Pool     btrfs.UUID
	PoolName string
	Share    string
	Folder   string // limits a rollback to this directory in the share
}

func (t Target) name() string { return path.Join(t.Share, t.Folder) }

func namesOf(targets []Target) []string {
	var names []string
	for _, target := range targets {
		names = append(names, target.name())
	}
	return names
}

// RollbackRequest selects shares and their state. At most one of BeforeAlarm, Undo and Resume is set, and then To is unused.
type RollbackRequest struct {
	Shares      []Target // with BeforeAlarm, none means all that have an alarm
	To          Selector
	BeforeAlarm bool
	Undo        bool
	Resume      bool

	// AllowMissing leaves a nested subvolume as it is if it cannot be rolled back. With BeforeAlarm, it also passes over
	// a newer pin in a place that cannot be searched.
	AllowMissing bool
	// Exact leaves a deleted part deleted if the latest snapshot lacks it.
	Exact bool

	// FindCasualties is required with BeforeAlarm. It is called once the alarms are known.
	FindCasualties func(context.Context) ([]Casualty, error)
}

// Rollback returns the work of making shares equal to earlier snapshots, in place. It checks all shares before it
// changes one.
func (svc *Service) Rollback(req RollbackRequest) ShareWork {
	type options struct {
		to                                             string
		beforeAlarm, undo, resume, allowMissing, exact bool
	}
	job := newJob("rollback", namesOf(req.Shares), options{req.To.Text, req.BeforeAlarm, req.Undo, req.Resume, req.AllowMissing, req.Exact})
	return ShareWork{svc: svc, job: job, do: func(ctx context.Context, p progress, dry bool) (Changes, error) {
		done, err := svc.takeTurn(ctx, p, dry)
		if err != nil {
			return Changes{}, err
		}
		defer done()
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		r := &rollingBack{staging: staging{Service: svc, progress: p, dry: dry}, req: req, cancel: cancel}
		defer r.close()
		err = r.run(ctx)
		return r.result, err
	}}
}

// rollingBack is one execution of a RollbackRequest.
type rollingBack struct {
	staging
	req    RollbackRequest
	cancel context.CancelCauseFunc // is called if a pool is unmounted

	plans   []*revertPlan
	deleted []*order // for the shares that are gone
	result  Changes
}

// rollbackPool is a pool with what a rollback needs to know about it.
type rollbackPool struct {
	*pools.Pool
	shares     map[string]boundShare
	reversions catalog.Reversions
	finder     *finder
}

func (r *rollingBack) run(ctx context.Context) error {
	targets, err := r.targets(ctx)
	if err != nil {
		return err
	}
	if err := r.req.checkFolders(targets); err != nil {
		return err
	}
	r.progress.step("looking for snapshots")
	for len(targets) > 0 {
		isSamePool := func(t Target) bool { return t.Pool == targets[0].Pool }
		inPool := seq.Filter(targets, isSamePool)
		if err := r.planPool(ctx, inPool); err != nil {
			return err
		}
		targets = targets[len(inPool):]
	}
	if err := r.stage(ctx, r.plans...); err != nil {
		return err
	}
	r.keepCasualties(ctx)
	return r.apply(ctx)
}

// targets returns the requested shares, sorted by pool and name.
func (r *rollingBack) targets(ctx context.Context) ([]Target, error) {
	targets := slices.Clone(r.req.Shares)
	if r.req.BeforeAlarm {
		alarmed, err := r.alarmedShares(ctx)
		if err != nil {
			return nil, err
		}
		r.result.Casualties, r.result.CasualtiesErr = r.req.FindCasualties(ctx)
		if len(targets) == 0 {
			targets = alarmed
		}
		if len(targets) == 0 {
			return nil, errNoAlarm("no share of " + r.Name())
		}
	}
	slices.SortFunc(targets, func(a, b Target) int {
		return cmp.Or(cmp.Compare(a.PoolName, b.PoolName), cmp.Compare(a.Share, b.Share))
	})
	return slices.Compact(targets), nil
}

// openPool opens the pool of some targets until the rollback ends, and returns a task for each.
func (r *rollingBack) openPool(ctx context.Context, targets []Target) (rollbackPool, []state.Task, error) {
	pool, leave, err := r.Pools.Use(ctx, r.Pools.Of(targets[0].Pool, targets[0].PoolName), r.cancel)
	if err != nil {
		return rollbackPool{}, nil, err
	}
	r.releases = append(r.releases, leave)
	in := rollbackPool{Pool: pool}
	if in.shares, err = r.boundShares(ctx, pool); err != nil {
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

func (r *rollingBack) planPool(ctx context.Context, targets []Target) error {
	in, tasks, err := r.openPool(ctx, targets)
	if err != nil {
		return err
	}
	var covered []string
	for i, target := range targets {
		if slices.ContainsFunc(covered, func(outer string) bool { return nesting.Contains(outer, target.Share) }) {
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
func (r *rollingBack) findSnapshots(ctx context.Context, pool *pools.Pool, tasks []state.Task) (*finder, error) {
	if r.req.Undo || r.req.Resume {
		f := r.newFinder(ctx)
		return f, r.readOwn(ctx, f, pool)
	}
	f, err := r.findCopiesOf(ctx, pool, tasks...)
	if err != nil {
		return nil, err
	}
	if r.req.BeforeAlarm { // any place may have the deciding pin
		f.awaitLate()
	}
	f.wanted = r.req.To.Text
	return f, nil
}

// taskOf returns a task that has the history of a share, which may be gone.
func (r *rollingBack) taskOf(in rollbackPool, share string) (state.Task, error) {
	if live, found := in.shares[share]; found {
		return live.tasks[0], nil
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
				return state.Task{}, control.Errorf(control.CodeShareNotFound, "%s has been renamed to %s.", share, name).
					Hint(shell.Command("btrmesh snapshot list %s", t.Name))
			}
		}
		return t, nil
	}
	return state.Task{}, control.Errorf(control.CodeSnapshotNotFound, "%s is not protected, so it has no snapshots to return to.", share).
		Hint(shell.Command("sudo btrmesh protect %s", share))
}

// planShare adds the work for one share. It reports whether that includes the subvolumes inside the share.
func (r *rollingBack) planShare(ctx context.Context, in rollbackPool, target Target, t state.Task) (includesNested bool, err error) {
	share := target.Share
	live, exists := in.shares[share]
	switch {
	case target.Folder != "" && (!exists || live.namesake):
		return false, errFolderWithoutShare(target)
	case !exists && (r.req.Undo || r.req.Resume):
		return false, fail.ShareGone(share, r.Name())
	case r.req.Resume:
		return true, r.resumeShare(ctx, in, live, target.Folder)
	case r.req.Undo:
		return true, r.planUndo(ctx, in, live, target.Folder)
	}
	which := r.req.To
	which.partsUntil = which.Before
	if r.req.BeforeAlarm {
		var isOpen bool
		if which, isOpen, err = r.beforeAlarm(ctx, in, share, t); err != nil || !isOpen {
			return false, err
		}
	}
	o := r.orderOf(in, t, share, which)
	o.folder = target.Folder
	if !exists {
		r.deleted = append(r.deleted, o)
		return true, nil
	}
	o.purpose = forRollback
	c, err := o.plan(ctx)
	if err != nil {
		return false, err
	}
	p := &revertPlan{fetcher: o.fetcher, kind: model.RolledBack, folder: target.Folder, beforeAlarm: r.req.BeforeAlarm}
	if last, found := in.reversions.OfFolder(live.UUID, p.folder); found && last.Snapshot == c.root.Name { // the command is repeated
		p.notices = append(p.notices, in.finder.interimPins(last)...)
	}
	r.plans = append(r.plans, p)
	if which.IsNewest() && !r.req.Exact {
		r.planLostParts(ctx, in, target, c.choice)
	}
	return true, o.planRevert(ctx, p, in.shares, live, c)
}

func (r *rollingBack) orderOf(in rollbackPool, t state.Task, share string, which Selector) *order {
	t.Share = share // no run may have noticed a rename yet
	req := Request{Snapshot: which, As: share, Accept: Tolerance{Missing: r.req.AllowMissing}}
	return r.newFetcher(in.finder, in.Pool, r.progress).orderOfTask(t, req)
}

func (r *rollingBack) resumeShare(ctx context.Context, in rollbackPool, live boundShare, folder string) error {
	pending, isPending := in.reversions.Pending(live.UUID)
	if !isPending {
		r.addUnchanged(in, live, folder)
		return nil
	}
	change, err := r.resume(ctx, in.Pool, pending, r.progress, r.dry)
	if err != nil {
		return err
	}
	r.result.Shares = append(r.result.Shares, change)
	return nil
}

// addUnchanged reports a share for which an earlier command has done the work.
func (r *rollingBack) addUnchanged(in rollbackPool, live boundShare, folder string, notices ...Notice) {
	change := Change{Share: live.Name, Folder: folder, Pool: in.Name, Path: live.Path, InPlace: true, Unchanged: true}
	if last, found := in.reversions.OfFolder(live.UUID, folder); found {
		change = describeRecorded(in.Pool, live.Share, last)
		change.Notices = in.finder.interimPins(last)
	}
	change.Notices = append(change.Notices, notices...)
	r.result.Shares = append(r.result.Shares, change)
}

// planUndo plans the return to the state that the last rollback of a share has pinned.
func (r *rollingBack) planUndo(ctx context.Context, in rollbackPool, live boundShare, folder string) error {
	last, found := in.toUndo(live, folder)
	folder = cmp.Or(folder, last.Folder)
	subject := path.Join(live.Name, folder)
	if in.finder.hasOwn(live.UUID, last.FirstSaved) {
		r.result.Notices = append(r.result.Notices, Notice{Kind: EarlierRollback, Share: subject, Snapshot: last.FirstSaved})
	}
	switch {
	case !found:
		return control.Errorf(control.CodeSnapshotNotFound, "%s has no rollback to undo.", subject).
			Hint(shell.Command("btrmesh snapshot list %s", live.Name))
	case last.Kind.IsTakeover():
		return control.Errorf(control.CodeSnapshotNotFound, "the last change of %s was a %s, not a rollback.", live.Name, last.Kind).
			Hint(shell.Command("sudo btrmesh rollback %s --to %s  # returns to the state before it", live.Name, last.Saved))
	case last.Kind == model.Undone && last.Finished:
		r.addUnchanged(in, live, folder)
		return nil
	}
	o := r.orderOf(in, live.tasks[0], live.Name, Selector{Text: last.Saved})
	p := &revertPlan{fetcher: o.fetcher, kind: model.Undone, folder: folder, notices: in.finder.interimPins(last)}
	for _, part := range last.Parts {
		name := path.Join(live.Name, part.Path)
		step := &revertStep{path: part.Path, live: in.shares[name]}
		previous := part.Saved
		if last.Kind == model.Undone {
			previous = part.To
		}
		switch saved, exists := in.finder.ownByLocal(previous); {
		case part.To.IsZero():
		case previous.IsZero():
			p.notices = append(p.notices, Notice{Kind: PartIsNewer, Part: part.Path})
		case !exists:
			return control.Errorf(control.CodeSnapshotNotFound, "the state of %s before the rollback, snapshot %s, has been deleted.", name, last.Saved).
				Hint(shell.Command("btrmesh snapshot list %s", live.Name))
		default:
			step.snapshot = saved.Snapshot
		}
		if step.isLive() || step.changes() {
			p.steps = append(p.steps, step)
		}
	}
	saved := choice{root: p.root().snapshot, named: true}
	for _, step := range seq.Filter(p.steps[1:], (*revertStep).changes) {
		saved.parts = append(saved.parts, nesting.Part{Path: step.path, State: nesting.Found, Snapshot: step.snapshot, Exact: true})
	}
	described, err := o.describe(ctx, saved, nil)
	if err != nil {
		return err
	}
	p.chosen = described.plan
	r.plans = append(r.plans, p)
	return r.checkNoOtherReversion(p)
}

// apply records all reversions before it carries out the first, so that a crash leaves none forgotten.
func (r *rollingBack) apply(ctx context.Context) error {
	for _, o := range r.deleted {
		if _, err := o.planNew(ctx); err != nil {
			return err
		}
	}
	first := len(r.result.Shares)
	begun := make([]attempt, len(r.plans))
	for i, p := range r.plans {
		change := p.describe()
		if !change.Unchanged {
			change.SavedUntil = r.savedPin(p).Until
		}
		if !change.Unchanged && !r.dry {
			r.progress.step("%s: saving the present state", change.Share)
			begun[i], change.Err = r.begin(ctx, p)
			change.Saved = begun[i].Saved
		}
		r.result.Shares = append(r.result.Shares, change)
	}
	for i, a := range begun {
		if change := &r.result.Shares[first+i]; len(a.Parts) > 0 {
			change.Err = r.finish(ctx, &a, r.progress)
			change.Notices = append(change.Notices, a.notices()...)
		}
	}
	for _, o := range r.deleted {
		r.result.Shares = append(r.result.Shares, r.recreate(ctx, o))
	}
	return r.result.failure()
}
