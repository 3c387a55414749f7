package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// defaultKeepSource is how many snapshots stay on the source unless told else.
const defaultKeepSource = 2

// Tasks lists the tasks of this appliance.
func (a *API) Tasks(_ context.Context, req control.TasksRequest) ([]control.Task, error) {
	all, err := state.Read(a.Store, (*state.Tx).Tasks)
	list := []control.Task{}
	for _, t := range all {
		shown := a.shownTask(t)
		isLate := t.Enabled && shown.LagSeconds != nil && !isOnTime(shown) // one may be late and sending
		if (!req.Enabled || t.Enabled) && (!req.Disabled || !t.Enabled) && (!req.Late || isLate) {
			list = append(list, shown)
		}
	}
	return list, err
}

// Task shows one task in full.
func (a *API) Task(ctx context.Context, req control.TaskRequest) (control.Task, error) {
	t, err := a.taskMeant(req.Task)
	if err != nil {
		return control.Task{}, err
	}
	shown := a.shownTask(t)
	shown.CreatedAt, shown.Base, shown.ReplicaPath = t.Created, t.LastCommitted, t.ReplicaPath
	if run := cmp.Or(shown.Progress, shown.Last); run != nil {
		shown.Streams = run.Streams()
	}
	all, err := a.Tasks(ctx, control.TasksRequest{})
	its := keep(a.sharesWith(ctx, nil), func(s control.Share) bool { return s.Pool == shown.Pool && s.Name == shown.Share })
	shown.Warnings = leftOut(its, append([]control.Task{shown}, all...))
	return shown, err
}

// findTask returns the task that a name or a unique prefix of one means.
func (a *API) findTask(tx *state.Tx, given string) (state.Task, error) {
	all, err := tx.Tasks()
	if err != nil {
		return state.Task{}, err
	}
	return control.Find("task", given, all, func(t state.Task) string { return t.Name })
}

// taskMeant is findTask for who has no transaction.
func (a *API) taskMeant(given string) (state.Task, error) {
	return state.Read(a.Store, func(tx *state.Tx) (state.Task, error) { return a.findTask(tx, given) })
}

// shownTask is the row of a task.
func (a *API) shownTask(t state.Task) control.Task {
	shown := control.Task{
		Name: t.Name, Share: t.Share, Pool: t.PoolName, Target: a.Peers.NameOf(t.Target), TargetPool: t.TargetPool,
		TaskSettings: t.Settings, Enabled: t.Enabled, HandedOverAt: t.HandedOver, Replica: t.Replica() + "@" + a.Name(), ChangedAt: t.Changed, ShareUUID: t.ShareUUID,
	}
	lag, known := plan.Lag(a.Fresh.Task(t), time.Now())
	if known {
		shown.LagSeconds = new(lag.Seconds())
	}
	last := a.lastEnded(t)
	if last != nil {
		shown.Last = new(a.shownRun(*last))
		if t.Failures > 0 && shown.Last.Error != nil {
			shown.Code, shown.Hints = shown.Last.Error.Code, shown.Last.Error.Hints
		}
		shown.Last.Error = nil // the reason says enough of it here, and there may be many tasks
		if at := a.Fresh.Latest(runs.FreshKey{Task: t.Name}, last.Ended); at.After(last.Ended) {
			shown.Last.Result, shown.Last.Ended = control.ResultUnchanged, at
		}
	}
	step := a.Steps.Get(t.Name)
	live, running := a.Runs.Get(runs.Key{Side: state.Send, Task: t.Name})
	if running && !live.Recorded() { // it only looks for changes
		running, step = false, plan.Step{}
	}
	if running {
		shown.Progress = new(a.shownRun(live.Record()))
	} else {
		shown.NextAt = step.Until
	}
	shown.State, shown.Reason = TaskState(t, running, lag, known, last, step)
	if how, gone := a.Members.Removed(t.Target); gone && t.Enabled { // what is there is nobody's copy any more
		shown.LagSeconds, shown.NextAt = nil, time.Time{}
		shown.State, shown.Reason, shown.Code = control.StateRefused, shown.Target+" was "+how, control.CodePeerRemoved
		shown.Hints = []string{
			shell.Command("sudo btrmesh task add %s --to APPLIANCE --pool POOL --every %s", t.Share, fmt.Sprint(t.EverySeconds)),
			shell.Command("then: sudo btrmesh task disable %s --release", t.Name),
		}
	}
	return shown
}

// lastEnded returns the newest run of a task that is over; nil if there is none.
func (a *API) lastEnded(t state.Task) *state.Run {
	newest, err := state.Read(a.Store, func(tx *state.Tx) ([]state.Run, error) {
		return tx.Runs(state.RunFilter{Side: state.Send, Task: t.Name, Limit: 3}) // the newest ones may go on
	})
	if err != nil {
		a.Log.Error("last run not read", "task", t.Name, "err", err)
	}
	i := slices.IndexFunc(newest, func(r state.Run) bool { return r.State.Final() })
	if i < 0 {
		return nil
	}
	return &newest[i]
}

// TaskState says where a task stands and why. What it waits for now counts more
// than what failed before.
func TaskState(t state.Task, running bool, lag time.Duration, known bool, last *state.Run, step plan.Step) (control.State, string) {
	held := step.Kind == plan.Wait && (step.Until.IsZero() || t.Busy != "") // by an event, not by time
	failed := t.Failures > 0 && last != nil && !held
	why := step.Reason
	switch {
	case t.Busy != "":
		why = t.Busy
	case failed:
		why = runs.ReasonOf(*last)
	}
	switch every := patience(t.EverySeconds, plan.HoursOf(t.Settings)); {
	case running:
		return control.StateSending, ""
	case !t.Enabled:
		return control.StateDisabled, ""
	case failed && refusedCode(last.Code):
		return control.StateRefused, why
	case step.Kind == plan.Pause && (!known || !plan.Late(lag, every)):
		return control.StatePaused, strings.TrimPrefix(step.Reason, "paused ")
	case known && plan.Late(lag, every):
		return control.StateLate, why
	case failed:
		return control.StateFailed, why
	case !known || held:
		return control.StateWaiting, why
	}
	return control.StateOK, ""
}

// patience is how old what was committed may be without any fault: for as long as
// its window is shut a task cannot be at fault.
func patience(everySeconds int64, h plan.Hours) time.Duration {
	every := time.Duration(everySeconds) * time.Second
	if h.Outside > 0 {
		return every
	}
	return every + h.Window.Shut()
}

// refusedCode tells the failures that time alone does not mend.
func refusedCode(code string) bool {
	switch code {
	case control.CodeNotGranted, control.CodePoolNotFound, control.CodeNoSpace, control.CodeQuotaExceeded,
		control.CodeReplicaModified, control.CodeReplicaPromoted, control.CodeNoCommonSnapshot, control.CodePeerRemoved:
		return true
	}
	return false
}
