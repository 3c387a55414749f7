package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
)

// Outcome is the result of an operation of this package. It accompanies an error if shares were created.
type Outcome struct {
	Snapshot string // that the restore of one share used
	Plan     Plan
	Notices  []finding.Notice
	Shares   []string // that a recovery has completed, as POOL:NAME
}

// ReplicationWaits reports whether a recovery has noted a place to which its copies do not continue.
func (o Outcome) ReplicationWaits() bool {
	return slices.ContainsFunc(o.Notices, finding.Is[finding.PlaceUnwritable]) ||
		slices.ContainsFunc(o.Notices, finding.Is[finding.HolderUntrusted])
}

// RestoreTask starts to create a writable share from a snapshot of a task's share, wherever that is.
func (svc *Service) RestoreTask(ctx context.Context, t state.Task, req Request) (*operation.Handle[Outcome], error) {
	j := operation.Job{
		Kind: "restore", Subject: restoreSubject(t), Options: req.Accept,
		Description: fmt.Sprintf("the restore of %s as %q", cmp.Or(req.Snapshot.Text, "the newest snapshot"), req.As),
		CancelHint:  hint.TaskCancel.For(t.Name),
	}
	return operation.Start(ctx, svc.Operations, j, func(ctx context.Context, o *operation.Operation) (Outcome, error) {
		outcome, err := svc.restoreTask(ctx, t, req, Progress{o}, false)
		if errors.Is(err, vaultpool.ErrRewritten) {
			return svc.restoreTask(ctx, t, req, Progress{o}, false)
		}
		return outcome, err
	})
}

// Recreate restores the deleted share of a task under its own name, from the named snapshot, and returns its estimated size.
func (svc *Service) Recreate(ctx context.Context, t state.Task, snapshot string, allowMissing bool) (bytes int64, err error) {
	req := Request{As: t.Share, Snapshot: Selector{Text: snapshot}, Accept: Tolerance{Missing: allowMissing}}
	outcome, err := svc.restoreTask(ctx, t, req, Progress{}, false)
	for _, part := range outcome.Plan.Parts {
		bytes += part.Bytes
	}
	return bytes, WithTaskRestore(err, t, req.Snapshot)
}

// PreviewTaskRestore returns what RestoreTask would do.
func (svc *Service) PreviewTaskRestore(ctx context.Context, t state.Task, req Request) (Outcome, error) {
	return svc.restoreTask(ctx, t, req, Progress{}, true)
}

// TestTask starts to do what RestoreTask would do. It reads every file, and discards the share.
func (svc *Service) TestTask(ctx context.Context, t state.Task, req Request) (*operation.Handle[Outcome], error) {
	j := operation.Job{
		Kind: "restore", Subject: restoreSubject(t), Options: req.Accept,
		Description: "the test restore of " + cmp.Or(req.Snapshot.Text, "the newest snapshot"),
		CancelHint:  hint.TaskCancel.For(t.Name),
	}
	req.As = t.Share
	req.Accept = req.Accept.WithUncopied()
	return operation.Start(ctx, svc.Operations, j, func(ctx context.Context, op *operation.Operation) (Outcome, error) {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		pool, leave, err := svc.Pools.Use(ctx, svc.Pools.Of(t.Pool, t.PoolName), cancel)
		if err != nil {
			return Outcome{}, err
		}
		defer leave()
		f, err := svc.FindCopiesOf(ctx, pool, t)
		if err != nil {
			return Outcome{}, err
		}
		o := svc.NewFetcher(f, pool, Progress{op}).OrderOfTask(t, req)
		o.Purpose = ForTest
		result, err := o.Rehearse(ctx)
		if err != nil {
			return result.outcome(), err
		}
		return result.outcome(), result.checkPlaced(t.Share, req.Accept.Missing)
	})
}

// RunningRestore returns the running restore of a task, or nil.
func (svc *Service) RunningRestore(t state.Task) *operation.Handle[Outcome] {
	return operation.Find[Outcome](svc.Operations, restoreSubject(t))
}

func restoreSubject(t state.Task) string { return "task " + t.Name }

func (svc *Service) restoreTask(ctx context.Context, t state.Task, req Request, p Progress, dry bool) (Outcome, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	pool, leave, err := svc.Pools.Use(ctx, svc.Pools.Of(t.Pool, t.PoolName), cancel)
	if err != nil {
		return Outcome{}, err
	}
	defer leave()
	if err := svc.makeShare(ctx, pool, req.As, func() error { return nil }); err != nil { // before members are asked
		return Outcome{}, err
	}
	f, err := svc.FindCopiesOf(ctx, pool, t)
	if err != nil {
		return Outcome{}, err
	}
	req.Accept = req.Accept.WithUncopied()
	o := svc.NewFetcher(f, pool, p).OrderOfTask(t, req)
	chosen, err := o.prepareWithParents(ctx)
	if err != nil || dry {
		return chosen.outcome(), err
	}
	result, err := o.CreateForTask(ctx, chosen)
	if err != nil {
		return Outcome{}, err
	}
	if err := result.Incomplete(req.As); err != nil {
		return result.outcome(), err
	}
	if isHidden := finding.Is[finding.NewerMayExist]; slices.ContainsFunc(result.Notices, isHidden) {
		result.Notices = slices.DeleteFunc(result.Notices, isHidden)
		e := problem.Errorf(problem.CodeRestoreIncomplete, "%s was restored from snapshot %s, but a newer one may exist.",
			req.As, phrase.Snapshot(result.Root.Name))
		fix := hint.SnapshotList.For(t.Name).Remark("once it is available again")
		return result.outcome(), WithGaps(e, result.Plan.Gaps).Hint(fix).Hint(step.SeeAbsentPlaces())
	}
	return result.outcome(), nil
}

func (p Planned) outcome() Outcome {
	return Outcome{Snapshot: p.Root.Name, Plan: p.Plan, Notices: p.Notices}
}

// CreateForTask is like create for the share of a task. If that gets its own name again, its next runs are prepared.
func (o *Order) CreateForTask(ctx context.Context, p Planned) (Built, error) {
	result, err := o.Assemble(ctx, p, func(a *Assembling) error {
		if o.As == o.Task.Share { // first, because no command would do it for a share that exists
			a.Notices = append(a.Notices, o.ContinueReplicas(ctx, a.Placed)...)
		}
		return a.Publish(ctx)
	})
	if err != nil {
		return Built{}, err
	}
	for _, one := range result.Placed {
		if tasks := o.Finder.TasksOf(one.Snapshot); len(tasks) > 0 && one.MadeFrom.IsZero() {
			result.Notices = append(result.Notices, finding.Of(finding.NotAnAncestor{Task: tasks[0].Name}))
		}
	}
	return result, nil
}

// needsBase reports whether the tasks of a fetched snapshot have no usable parent for their next runs.
func (f *Finder) needsBase(s model.Snapshot) bool {
	tasks := f.TasksOf(s)
	hasParent := len(tasks) > 0 && slices.ContainsFunc(f.Own, func(e catalog.Entry) bool { return e.Source.HeldBy(tasks[0].Name) })
	replacesDamaged := slices.ContainsFunc(f.Own, func(e catalog.Entry) bool { return e.Origin == s.Origin })
	return !hasParent || replacesDamaged
}
