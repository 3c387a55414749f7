package api

import (
	"cmp"
	"context"
	"errors"

	"btrmesh/files/fileapi"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/parse"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/failover"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state/task"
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
		shown.Gaps = append(shown.Gaps, problem.Silence{Appliance: gap.Appliance, Pool: gap.Pool, Reason: gap.Reason})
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

// RestoreTask creates a writable share from a snapshot of a task.
func (a *API) RestoreTask(ctx context.Context, req control.RestoreTask, send func(control.Operation) error) error {
	ctx = operation.WithUnlimited(ctx, req.NoLimit)
	t, err := a.resolveAnyTask(req.Task)
	if err != nil {
		return err
	}
	which, err := a.selectorOf(req.Snapshot)
	if err != nil {
		return err
	}
	request := restore.Request{Snapshot: which, As: req.As, Accept: toleranceOf(req.Tolerance)}
	command := hint.TaskRestore.For(t.Name).With("--snapshot", req.Snapshot).With("--as", req.As)
	sendWithHints := func(progress control.Operation) error {
		if which.Before.IsZero() {
			progress.Snapshot = cmp.Or(progress.Snapshot, which.Text)
		}
		if progress.Error != nil {
			progress.Error = suggestTolerance(progress.Error, command, req.Tolerance)
		}
		return send(progress)
	}
	if req.DryRun {
		status := operation.Status{Kind: "restore", Subject: "task " + t.Name, StartedAt: a.Now()}
		if err := send(describeOperation(status)); err != nil { // the client waits only briefly for a first answer
			return err
		}
		outcome, err := a.svc.Restores.PreviewTaskRestore(ctx, t, request)
		status.EndedAt = a.Now()
		status.Err = err
		return sendWithHints(describeOutcome(status, outcome))
	}
	o, err := a.svc.Restores.RestoreTask(ctx, t, request)
	if err != nil {
		return err
	}
	describe := func(status operation.Status, result restore.Outcome) control.Operation {
		shown := describeOutcome(status, result)
		if len(result.Plan.Parts) == 0 {
			return shown
		}
		return a.withMounts(ctx, shown, result.Plan.Parts[0].Pool+":"+req.As)
	}
	return follow(ctx, o, describe, sendWithHints)
}

// selectorOf reads the name or time of a snapshot.
func (a *API) selectorOf(given string) (restore.Selector, error) {
	if given == "" || parse.IsLatest(given) {
		return restore.Selector{}, nil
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

// RestoreReplica creates a writable share from a snapshot of a replica.
func (a *API) RestoreReplica(ctx context.Context, req control.RestoreReplica) (control.RestoredShare, error) {
	ctx = operation.WithUnlimited(ctx, req.NoLimit)
	r, err := a.findReplica(ctx, req.Replica)
	if err != nil {
		return control.RestoredShare{}, err
	}
	snap, err := a.findSnapshot(r, req.Snapshot)
	if err != nil {
		return control.RestoredShare{}, err
	}
	request := restore.Request{As: req.As, Accept: toleranceOf(req.Tolerance)}
	if req.Snapshot != "" && !parse.IsLatest(req.Snapshot) {
		request.Snapshot.Text = snap.Dir
	}
	restored, err := a.svc.Restores.Restore(ctx, r, request, req.Pool, req.DryRun)
	if err != nil {
		command := hint.ReplicaRestore.For(r.Address).With("--snapshot", req.Snapshot).With("--as", req.As).With("--pool", req.Pool)
		return control.RestoredShare{Plan: req.Would("restore %s of %s", snap.Dir, r.Address)}, withTolerance(err, command, req.Tolerance)
	}
	done := a.describeRestored(r, req.As, restored)
	done.Plan = req.Would("restore %s of %s", done.Snapshot, r.Address)
	if req.DryRun {
		done.Plan.Facts = warningFacts(done.Warning)
		done.Plan.Actions = []control.Action{
			{Do: control.ActionCreate, Kind: "share", Subject: done.Share + " in pool " + done.Pool, Note: "writable"},
		}
	}
	return a.restoredWithMounts(ctx, done), nil
}

// withTolerance applies suggestTolerance to an error for users, and returns any other unchanged.
func withTolerance(err error, command hint.Hint, given fileapi.Tolerance) error {
	if e, isExplained := errors.AsType[*problem.Error](err); isExplained {
		return suggestTolerance(e, command, given)
	}
	return err
}

// PromoteReplica makes the newest intact snapshot of a replica the live share.
func (a *API) PromoteReplica(ctx context.Context, req control.PromoteReplica) (control.RestoredShare, error) {
	ctx = operation.WithUnlimited(ctx, req.NoLimit)
	r, err := a.findReplicaInPool(ctx, req.Replica)
	if err != nil {
		return control.RestoredShare{}, err
	}
	as := cmp.Or(req.As, r.Share)
	plan := req.Would("promote %s", r.Address)
	restored, err := a.svc.Failover.Promote(ctx, r, as, toleranceOf(req.Tolerance), req.DryRun)
	if err != nil {
		command := hint.ReplicaPromote.For(r.Address).With("--as", req.As)
		return control.RestoredShare{Plan: plan}, withTolerance(err, command, req.Tolerance)
	}
	done := a.describeRestored(r, as, restored)
	done.Plan = plan
	if req.DryRun {
		done.Plan.Facts = warningFacts(done.Warning)
		done.Plan.Actions = []control.Action{
			{Do: control.ActionCreate, Kind: "share", Subject: done.Share + " in pool " + done.Pool, Note: "live, as of " + done.Snapshot},
			{Do: control.ActionRefuse, Kind: "refused", Subject: "runs of " + done.Task + " on " + done.Source, Note: "from then on"},
		}
		return done, nil
	}
	done.CopyHint = a.copyHint(ctx, r)
	return a.restoredWithMounts(ctx, done), nil
}

// copyHint returns the hint that status has for the share that was just made from r, or "" if that needs no task.
func (a *API) copyHint(ctx context.Context, r inventory.Replica) hint.Hint {
	if _, err := a.svc.Inventory.Ask(ctx, a.Me); err != nil { // the promotion has succeeded, and status reports this
		return hint.Status
	}
	tree := sharetree.Of(a.svc.Inventory.Current())
	promoted, _ := tree.Copy(r.Route())
	share := tree.PromotedFrom(promoted)
	if share == nil || len(share.Tasks) > 0 {
		return hint.Hint{}
	}
	if steps := a.svc.View.Adviser.ForUnsent(share); len(steps) > 0 {
		return steps[0].Remark("")
	}
	return hint.Hint{}
}

func (a *API) describeRestored(r inventory.Replica, as string, restored restore.Restored) control.RestoredShare {
	source := a.Peers.Get(r.ID.Source)
	writer, _ := a.svc.Inventory.Current().Writer(r.Route())
	return control.RestoredShare{
		Appliance: a.Name(), Replica: r.Address, Source: r.From, Task: r.Newest().Task,
		Snapshot: restored.Snapshot.Name, TakenAt: restored.Snapshot.Taken,
		Share: as, Pool: restored.Pool.Name, Path: restored.Pool.Path + "/" + as,
		EverySeconds: int64(cmp.Or(r.Record.EverySeconds, failover.DefaultEverySeconds)),
		SourceOnline: source.IsAlive(), SourceSeenAt: source.Seen, Warning: joinNotices(restored.Notices), Nested: int64(restored.Nested),
		Restore:       describePlan(restored.Plan),
		SourceRemoved: !a.Members.Has(r.ID.Source), HandedOver: writer.HasSentLast(),
	}
}

func warningFacts(warning string) []control.Fact {
	if warning == "" {
		return nil
	}
	return []control.Fact{{Name: "warning", Text: warning}}
}

// ReverseReplica adds a task that replicates a promoted share back to its source.
func (a *API) ReverseReplica(ctx context.Context, req control.ReverseReplica) (control.ReversedReplica, error) {
	r, err := a.findReplicaInPool(ctx, req.Replica)
	if err != nil {
		return control.ReversedReplica{}, err
	}
	if r.Promoted == nil {
		return control.ReversedReplica{}, fail.NotPromoted(r.Address)
	}
	source, err := a.resolvePeer(r.From) // by name, because a reinstalled source has a new ID
	if err != nil {
		return control.ReversedReplica{}, err
	}
	var last control.ReversedReplica // that of r itself
	err = a.svc.Failover.Reverse(ctx, r, source, func(reversal failover.Reversal) (err error) {
		last, err = a.addReversal(ctx, reversal, req)
		return err
	})
	if err != nil {
		return control.ReversedReplica{}, err
	}
	return last, nil
}

func (a *API) addReversal(ctx context.Context, reversal failover.Reversal, req control.ReverseReplica) (control.ReversedReplica, error) {
	r := reversal.Replica
	if t := reversal.Existing; t != nil {
		if req.EverySeconds != 0 && req.EverySeconds != t.EverySeconds {
			edited, err := a.svc.Tasks.Edit(ctx, *t, task.Patch{EverySeconds: &req.EverySeconds}, req.DryRun)
			if err != nil {
				return control.ReversedReplica{}, err
			}
			t = &edited.Task
		}
		return control.ReversedReplica{Task: new(a.svc.View.Task(*t)), Plan: req.Would("keep task %s", t.Name), Resumed: true}, nil
	}
	add := control.AddTask{
		Pool: cmp.Or(req.Pool, reversal.Pool), TaskSettings: control.TaskSettings{EverySeconds: req.EverySeconds}, Dry: req.Dry,
	}
	if add.Pool == "" {
		return control.ReversedReplica{}, problem.Usage("%s no longer has a task for %s: choose a pool with --pool.", r.From, r.Share).
			Hint(hint.PoolList.With("--on", r.From))
	}
	change, first, err := a.addTask(ctx, add, reversal.Ends, true)
	if err != nil {
		return control.ReversedReplica{}, err
	}
	if !req.DryRun {
		event.ReplicaReversed(r.Address, change.Task.Name).Publish(a.Log)
	}
	return control.ReversedReplica{
		Task: change.Task, Base: first.Base, Plan: change.Plan, EstimateBytes: apiview.UnlessZero(uint64(first.Bytes)), Resumed: change.Resumed,
	}, nil
}
