package api

import (
	"context"
	"path"

	"btrmesh/files/fileapi"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/parse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

func toleranceOf(t fileapi.Tolerance) restore.Tolerance {
	return restore.Tolerance{Missing: t.AllowMissing, Damage: t.SkipDamaged}
}

// describePlan returns nil if nothing is restored.
func describePlan(plan restore.Plan) *control.RestorePlan {
	if len(plan.Parts) == 0 {
		return nil
	}
	var shown control.RestorePlan
	for _, p := range plan.Parts {
		shown.Parts = append(shown.Parts, control.RestorePart{
			Share: p.Name, Pool: p.Pool, Action: control.PartAction(p.Action), Snapshot: p.Snapshot, TakenAt: p.Taken, From: p.From,
			SizeBytes: p.Bytes, Gap: control.PartGap(p.Gap), Alarm: p.Alarm, Damage: p.Damage, NewerWork: p.NewerWork,
		})
	}
	for _, s := range plan.Space {
		shown.Space = append(shown.Space, control.RestoreSpace{Pool: s.Pool, NeedBytes: s.Need, FreeBytes: s.Free})
	}
	for _, gap := range plan.Gaps {
		shown.Gaps = append(shown.Gaps, problem.Silence{Appliance: gap.Appliance, Pool: gap.Pool, Reason: phrase.Of(gap.Reason)})
	}
	return &shown
}

// suggestTolerance adds the command that accepts the shortfall for which a restore has failed. command is
// the failed one without the options of given.
func suggestTolerance(e *problem.Error, command hint.Hint, given fileapi.Tolerance) *problem.Error {
	switch e.Code {
	case problem.CodePartMissing:
		given.AllowMissing = true
	case problem.CodeSnapshotDamaged:
		given.SkipDamaged = true
	default:
		return e
	}
	return e.Hint(command.SwitchIf("--allow-missing", given.AllowMissing).SwitchIf("--skip-damaged", given.SkipDamaged))
}

// RestoreShare creates a writable share from a snapshot, or tests whether that would work.
func (a *API) RestoreShare(ctx context.Context, req control.RestoreShare, send func(control.Operation) error) error {
	ctx = operation.WithUnlimited(ctx, req.NoLimit)
	switch {
	case req.Test == (req.As != ""):
		return problem.Usage("%s.", phrase.Option("either name the new share with --as, or give --test", "give the new share a name"))
	case req.Test && (req.DryRun || req.SkipDamaged):
		return problem.BadFlags("--test excludes --dry-run and --skip-damaged.")
	}
	which, err := a.selectorOf(req.At)
	if err != nil {
		return err
	}
	from, err := a.findRestorable(ctx, req.Share, req.Pool, which)
	if err != nil {
		return err
	}
	again := hint.Restore.For(from.name()).With("--at", req.At).With("--as", req.As).With("--pool", req.Pool).SwitchIf("--test", req.Test)
	sendWithHints := func(progress control.Operation) error {
		if progress.Error != nil {
			progress.Error = suggestTolerance(progress.Error, again, req.Tolerance)
		}
		return send(progress)
	}
	request := restore.Request{Snapshot: which, As: req.As, Accept: toleranceOf(req.Tolerance)}
	if from.replica != nil {
		return a.restoreReplica(ctx, *from.replica, request, req, sendWithHints)
	}
	return a.restoreTask(ctx, from.task, request, req, sendWithHints)
}

func (a *API) restoreTask(
	ctx context.Context, t state.Task, request restore.Request, req control.RestoreShare, send func(control.Operation) error,
) error {
	if req.Pool != "" && req.Pool != t.PoolName {
		return problem.Usage("%s can be restored only in its own pool, %s.", t.Share, t.PoolName)
	}
	if req.DryRun {
		return a.restoreAttached(ctx, "task "+t.Name, req, send, func() (restore.Outcome, error) {
			return a.svc.Restores.PreviewTaskRestore(ctx, t, request)
		})
	}
	start := a.svc.Restores.RestoreTask
	if req.Test {
		start = a.svc.Restores.TestTask
	}
	o, err := start(ctx, t, request)
	if err != nil {
		return err
	}
	return follow(ctx, o, func(status operation.Status, result restore.Outcome) control.Operation {
		return a.describeRestore(ctx, status, result, req)
	}, send)
}

func (a *API) restoreReplica(
	ctx context.Context, r inventory.Replica, request restore.Request, req control.RestoreShare, send func(control.Operation) error,
) error {
	if req.Test {
		o, err := a.svc.Verify.StartRestoreTest(ctx, r, request.Snapshot, req.AllowMissing)
		if err != nil {
			return err
		}
		return follow(ctx, o, describeVerification, send)
	}
	if !request.Snapshot.IsNewest() { // a modified snapshot is found only by its name
		snap, err := a.findSnapshot(r, req.At)
		if err != nil {
			return err
		}
		request.Snapshot = restore.Selector{Text: snap.Dir}
	}
	return a.restoreAttached(ctx, r.Address, req, send, func() (restore.Outcome, error) {
		return a.svc.Restores.RestoreReplica(ctx, r, request, req.Pool, req.DryRun)
	})
}

// restoreAttached does a restore or its dry run within the request.
func (a *API) restoreAttached(
	ctx context.Context, subject string, req control.RestoreShare, send func(control.Operation) error, do func() (restore.Outcome, error),
) error {
	status := operation.Status{Kind: "restore", Subject: subject, StartedAt: a.Now()}
	first := describeOperation(status)
	first.Attached = true
	if err := send(first); err != nil { // the client waits only briefly for a first answer
		return err
	}
	outcome, err := do()
	status.EndedAt = a.Now()
	status.Err = err
	return send(a.describeRestore(ctx, status, outcome, req))
}

func (a *API) describeRestore(
	ctx context.Context, status operation.Status, result restore.Outcome, req control.RestoreShare,
) control.Operation {
	shown := describeOutcome(status, result)
	if len(result.Plan.Parts) == 0 {
		return shown
	}
	if req.Test {
		if status.Err == nil {
			shown.Verified = &control.Verification{Tested: result.Snapshot, ReadBytes: status.DoneBytes}
		}
		return shown
	}
	name := result.Plan.Parts[0].Pool
	if pool, exists := a.Engine.Pools.Named(name); exists {
		shown.Path = path.Join(pool.Path, req.As)
	}
	if req.DryRun {
		return shown
	}
	return a.withMounts(ctx, shown, name+":"+req.As)
}

// selectorOf reads the name or time of a snapshot.
func (a *API) selectorOf(given string) (restore.Selector, error) {
	if given == "" || parse.IsLatest(given) {
		return restore.Selector{IsLiteral: given != ""}, nil
	}
	if snapshots.IsName(given) {
		return restore.Selector{Text: given}, nil
	}
	before, err := parse.Moment(given, a.Now().In(a.Zone()))
	if err != nil {
		return restore.Selector{}, fail.NotATime(given, err)
	}
	return restore.Selector{Text: given, Before: before}, nil
}
