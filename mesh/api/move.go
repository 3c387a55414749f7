package api

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/files/browse"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/machine/openfiles"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/spelling"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/commands/rollback"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// maxNamedShares limits the shares that one request names.
const maxNamedShares = 1000

// Rollback returns shares to an earlier state, in place. It continues if the client disconnects.
func (a *API) Rollback(ctx context.Context, req control.Rollback, send func(control.ShareOperation) error) error {
	ctx = operation.WithUnlimited(ctx, req.NoLimit)
	modes := slices.DeleteFunc([]bool{req.To != "", req.BeforeAlarm, req.Undo, req.Resume}, func(set bool) bool { return !set })
	switch {
	case len(modes) != 1:
		return problem.BadFlags("choose the state to return to with one of --to, --before-alarm, --undo and --resume.")
	case req.Exact && req.To == "":
		return problem.BadFlags("--exact needs --to.")
	case len(req.Shares) == 0 && !req.BeforeAlarm:
		return problem.Usage("name the shares or folders to roll back.")
	}
	to, err := a.selectorOf(req.To)
	if err != nil {
		return err
	}
	shares, err := a.findRollbackTargets(ctx, req.Shares)
	if err != nil {
		return err
	}
	work := a.svc.Rollbacks.Rollback(rollback.Request{
		Shares: shares, To: to, BeforeAlarm: req.BeforeAlarm, Undo: req.Undo, Resume: req.Resume, AllowMissing: req.AllowMissing,
		Exact: req.Exact, FindCasualties: a.findCasualties,
	})
	return a.doShareWork(ctx, work, control.KindRollback, req.Dry, send, func(o *control.ShareOperation, result revert.Changes) {
		offerCasualties(o, result)
		if warning := browse.FutureWarning(req.To, a.Now().In(a.Zone())); warning != "" {
			o.Warnings = append(o.Warnings, hint.Say("%s", warning))
		}
		if o.Error != nil && o.Error.Code == problem.CodePartMissing {
			o.Error.Facts = slices.DeleteFunc(slices.Clone(o.Error.Facts), func(fact phrase.Text) bool { return fact == fail.LeavesPartsEmpty })
			o.Error = o.Error.Fact("%s, those subvolumes stay as they are",
				phrase.Option("with --allow-missing", "if you allow missing parts"))
		}
		changed := a.changedInPlace(ctx, o.Shares)
		if len(changed) > 0 && !req.Undo && !req.Resume {
			o.Next = append(o.Next, step.UndoRollback(changed...).Intro("to undo it"))
		}
		for _, n := range result.Notices {
			if earlier, ok := n.Finding.(finding.EarlierRollback); ok {
				o.Next = append(o.Next, step.RollBack(n.Share, earlier.Snapshot).Intro("for the state before the first"))
			}
		}
		if req.BeforeAlarm && o.Error == nil {
			o.Next = append(o.Next, hint.Status.Remark("shows how to acknowledge the alarm"))
		}
	})
}

// changedInPlace names the shares and folders that a rollback has changed, with their pool if they need it.
func (a *API) changedInPlace(ctx context.Context, changes []control.ShareChange) []string {
	var names []string
	for _, c := range changes {
		if !c.InPlace || c.Unchanged || c.Error != nil {
			continue
		}
		name := c.Subject()
		if _, _, err := a.FindShare(ctx, c.Share); err != nil {
			name = c.Pool + ":" + name
		}
		names = append(names, name)
	}
	return names
}

// findTargets resolves the names of local shares. A share that was deleted is found through its tasks.
func (a *API) findTargets(ctx context.Context, names []string) ([]revert.Target, error) {
	if len(names) > maxNamedShares {
		return nil, problem.Usage("at most %d shares can be named.", maxNamedShares)
	}
	all, err := state.Read(a.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	var targets []revert.Target
	for _, name := range names {
		pool, share, err := a.FindShare(ctx, name)
		if err == nil {
			targets = append(targets, revert.Target{Pool: pool.UUID, PoolName: pool.Name, Share: share.Name})
			continue
		}
		i := slices.IndexFunc(all, func(t state.Task) bool {
			isNamed := spelling.Contains([]string{t.Share, t.PoolName + ":" + t.Share}, name)
			return isNamed && t.Phase != task.Archived && lifecycle.KindOf(t).OfShare()
		})
		if i < 0 || problem.AsError(err).Code == problem.CodeAmbiguous {
			return nil, a.explainForeignShare(ctx, name, err)
		}
		targets = append(targets, revert.Target{Pool: all[i].Pool, PoolName: all[i].PoolName, Share: all[i].Share})
	}
	return targets, nil
}

// explainForeignShare adds to notFound that the share belongs to another appliance, if it does.
func (a *API) explainForeignShare(ctx context.Context, name string, notFound error) error {
	if e := problem.AsError(notFound); e.Code == problem.CodeShareNotFound {
		if sources, err := a.sourcesOf(ctx, []string{name}); err == nil && len(sources) == 1 {
			return e.Fact("%s keeps only a copy of it; run this command on %s", a.Name(), sources[0].Name)
		}
	}
	return notFound
}

func checkSelection(shares []string, all bool) error {
	switch {
	case all == (len(shares) > 0):
		return problem.BadFlags("either name the shares or give --all.")
	case len(shares) > maxNamedShares:
		return problem.Usage("at most %d shares can be named.", maxNamedShares)
	}
	return nil
}

func shareAddresses(changes []control.ShareChange) []string {
	addresses := make([]string, len(changes))
	for i, c := range changes {
		addresses[i] = c.Pool + ":" + c.Share
	}
	return addresses
}

// WithQuickPreview returns a context in which the dry run of a rollback or failback does not visit every file. It sees only
// the open files of visible processes, and estimates or omits the sizes of a rollback. It has no effect on a real run.
func WithQuickPreview(ctx context.Context) context.Context {
	return operation.WithQuickPreview(ctx, true)
}

// doShareWork previews work, or starts it and sends its progress. complete adds to the last item what only the
// command knows.
func (a *API) doShareWork(
	ctx context.Context, work revert.Work, kind string, dry control.Dry,
	send func(control.ShareOperation) error, complete func(*control.ShareOperation, revert.Changes),
) error {
	sendStatus := func(status operation.Status, result revert.Changes) error {
		shown := describeShareOperation(status, result)
		if !status.EndedAt.IsZero() {
			warnings, hints := a.checkMounts(ctx, shareAddresses(shown.Shares)...)
			shown.Warnings = append(shown.Warnings, hint.Sentences(phrase.Each(warnings))...)
			complete(&shown, result)
			shown.Next = append(hints, shown.Next...)
		}
		if dry.DryRun {
			shown.Next = nil
		}
		return send(shown)
	}
	if dry.DryRun {
		status := operation.Status{Kind: kind, StartedAt: a.Now()}
		if err := sendStatus(status, revert.Changes{}); err != nil { // the client waits only briefly for a first answer
			return err
		}
		result, err := work.Preview(withSearchSteps(ctx, func(step string) {
			status.Step = step
			_ = sendStatus(status, revert.Changes{}) // a client that has left cancels ctx
		}))
		status.EndedAt = a.Now()
		status.Err = err
		return sendStatus(status, result)
	}
	o, err := work.Start(ctx)
	if err != nil {
		return err
	}
	return o.Follow(ctx, sendStatus)
}

// withSearchSteps returns a context whose searches for open files call show, at most once a second.
func withSearchSteps(ctx context.Context, show func(step string)) context.Context {
	due := time.After(time.Second)
	return openfiles.WithProgress(ctx, func(share string, files openfiles.Checked) {
		select {
		case <-due:
			due = time.After(time.Second)
			show(share + ": " + files.String())
		default:
		}
	})
}

func describeShareOperation(status operation.Status, result revert.Changes) control.ShareOperation {
	shown := control.ShareOperation{Operation: describeOperation(status), Warnings: finding.Explain(result.Notices)}
	shown.Restore = describePlan(result.Plan())
	if status.Err == nil {
		shown.Next = result.Next
	}
	if !status.EndedAt.IsZero() {
		shown.Step = ""
	}
	for _, c := range result.Shares {
		change := control.ShareChange{
			Share: c.Share, Replica: c.Replica, Folder: c.Folder, Pool: c.Pool, Path: c.Path, Nested: int64(c.Nested), Unchanged: c.Unchanged,
			Snapshot: c.Snapshot, TakenAt: c.Taken, FetchedFrom: c.From,
			InPlace: c.InPlace, Saved: c.Saved, SavedUntil: c.SavedUntil, Targets: c.Targets, StaysWritable: c.StaysWritable,
		}
		for _, notice := range c.Notices {
			notice.Share = c.Share
			change.Warnings = append(change.Warnings, finding.Explain([]finding.Notice{notice})...)
		}
		if f := c.Files; f != nil {
			change.Files = &control.FileChanges{Restored: f.Restored, Replaced: f.Replaced, Removed: f.Removed, Bytes: f.Bytes}
		}
		if c.Err != nil {
			change.Error = copyOfError(c.Err)
		}
		shown.Shares = append(shown.Shares, change)
	}
	return shown
}
