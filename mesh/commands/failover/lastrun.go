package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// maxLastRun is how long a failover waits for the latest changes. The clients wait too, and the source keeps the changes.
const maxLastRun = 2 * time.Minute

// fetchLastChanges has a reachable source run the tasks of the shares that it still uses. A failure is only a notice.
func (t *takingOver) fetchLastChanges(ctx context.Context) error {
	var names []string
	for _, l := range t.senders() {
		replica, _ := l.Replica()
		if isInUse(l) && replica.State == inventory.Intact {
			names = append(names, l.Name)
		}
	}
	if t.dry || t.req.Back || len(names) == 0 {
		return nil
	}
	source := t.req.Source
	t.progress.Step("receiving the latest changes from %s", source.Name)
	if reason := t.askForLastRun(ctx, names); reason != "" {
		t.result.Notices = append(t.result.Notices, finding.Of(finding.LastRunFailed{Appliance: source.Name, Problem: reason}))
	}
	// The changes may be an attack, and the guard reviews a snapshot only after it has been acknowledged.
	if err := t.Guard.CatchUp(ctx); err != nil {
		t.Log.Warn("latest changes not checked", "err", err)
	}
	_, err := t.Inventory.Ask(ctx, t.Me)
	return err
}

// askForLastRun returns the reason why a task has not sent its changes, or "".
func (t *takingOver) askForLastRun(ctx context.Context, names []string) (reason phrase.Text) {
	ctx, cancel := context.WithTimeout(ctx, maxLastRun)
	defer cancel()
	var failure error
	for some := range slices.Chunk(names, wire.MaxLastRuns) {
		body, err := wire.BodyOf(wire.LastRun{Tasks: some})
		if err == nil {
			_, err = t.Net.Query(ctx, t.req.Source.ID, wire.Query{Kind: wire.QueryLastRun, Body: body})
		}
		failure = cmp.Or(failure, err)
	}
	refusal, isRefused := errors.AsType[*wire.Refusal](failure)
	switch {
	case failure == nil:
		return ""
	case isRefused && refusal.Code == wire.UnknownQuery:
		return "its release of btrmesh cannot be asked for them"
	case isRefused:
		return phrase.Of(shell.Plain(refusal.Text))
	case ctx.Err() != nil:
		return phrase.Sprintf("they did not arrive within %s", quantity.Duration(maxLastRun))
	}
	return restore.Reason(t.Contact.Explainer(t.req.Source.ID, state.Task{}).Explain(failure))
}

// AnswerLastRun serves wire.QueryLastRun. A member can start only an ordinary run of an active task that sends a share to it, and only
// within the hours of that task.
func (svc *Service) AnswerLastRun(ctx context.Context, member certs.ID, body []byte) error {
	req, err := wire.ParseBody[wire.LastRun](body)
	if err != nil {
		return err
	}
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	var due []state.Task
	var failure string
	for _, name := range req.Tasks {
		i := slices.IndexFunc(all, func(t state.Task) bool { return t.Name == name && sendsShareTo(t, member) })
		if i < 0 {
			return &wire.Refusal{Code: wire.NotGranted, Text: fmt.Sprintf("no active task %.80q sends a share there", name)}
		}
		if hours := plan.HoursOf(all[i].Settings).At(svc.Now(), svc.Zone()); !hours.Run {
			failure = name + ": " + hours.Reason
			continue
		}
		due = append(due, all[i])
	}
	if failure = cmp.Or(svc.runAll(ctx, due), failure); failure != "" {
		return &wire.Refusal{Code: wire.Cancelled, Text: failure}
	}
	return nil
}

func sendsShareTo(t state.Task, member certs.ID) bool {
	return t.Target == member && lifecycle.KindOf(t) == lifecycle.Replicate && lifecycle.PhaseOf(t) == task.Active
}

// runAll runs tasks and waits for them, even if some fail. It returns the first reason, in the words that a report would have.
func (svc *Service) runAll(ctx context.Context, tasks []state.Task) (failure string) {
	for {
		err := svc.Tasks.CatchUp(ctx, tasks)
		if err == nil {
			return failure
		}
		failed, isRun := asRunError(err)
		if !isRun {
			return cmp.Or(failure, restore.Reason(err).String())
		}
		failure = cmp.Or(failure, failed.Task+": "+runs.ReasonOf(failed).String())
		tasks = slices.DeleteFunc(tasks, func(t state.Task) bool { return t.Name == failed.Task })
	}
}

// isInUse reports whether clients can still write to the share of a link.
func isInUse(l sharetree.Link) bool {
	isReadable := l.Drift != inventory.Unreadable && l.Drift != inventory.Deleted
	return l.Phase == task.Active && isReadable && !l.From.IsHandedTo(l.Target)
}
