package api

import (
	"cmp"
	"context"
	"slices"
	"time"

	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// pollInterval is how often something followed is looked at: 2 Hz.
const pollInterval = 500 * time.Millisecond

// poll calls look at once and then twice a second until it says done, and as soon
// as what turned returns is closed.
func poll(ctx context.Context, turned func() <-chan struct{}, look func() (done bool, err error)) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		news := turned() // before the look, or something could happen between
		if done, err := look(); done || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		case <-news:
		}
	}
}

// RunTask asks for a run as soon as possible.
func (a *API) RunTask(_ context.Context, req control.RunTask) (control.RunStarted, error) {
	var started control.RunStarted
	var hours plan.Hours
	var isLive bool
	err := a.Store.Update(func(tx *state.Tx) error {
		t, err := a.findTask(tx, req.Task)
		if err != nil {
			return err
		}
		if !t.Enabled {
			return cmp.Or(a.handedOver(t), error(control.Fail(control.CodeTaskDisabled, "task", t.Name)))
		}
		if how, gone := a.Members.Removed(t.Target); gone { // for good: nothing to wait for
			return control.Fail(control.CodePeerRemoved, "appliance", a.Peers.NameOf(t.Target), "gone", how, "task", t.Name)
		}
		me, err := tx.Appliance()
		if err != nil {
			return err
		}
		if me.ServiceOff {
			return control.Fail(control.CodeServiceOff, "here", a.Name())
		}
		started.Task, started.Run, started.AskedAt, hours = t.Name, max(t.NextRun, 1), time.Now().UTC(), plan.HoursOf(t.Settings)
		var live *runs.Run
		live, isLive = a.Runs.Get(runs.Key{Side: state.Send, Task: t.Name})
		if isLive && !live.Stored().State.Final() && (live.Recorded() || !live.Quiet.Load()) { // one that is over may still delete old snapshots
			started.Run, started.Already = live.Record().Number, true // and another one after it, for what has changed since
		}
		t.RunRequested, t.FullRequested = started.AskedAt, t.FullRequested || req.Full
		return tx.PutTask(t)
	})
	if err != nil {
		return started, err
	}
	step, allowed := a.Steps.Get(started.Task), hours.At(time.Now(), a.Zone())
	switch {
	case started.Already:
	case !allowed.Run:
		started.Waiting, started.Cure = allowed.Reason, shell.Command("btrmesh task edit %s --window off", started.Task)
	case step.Until.IsZero() && !isLive:
		started.Waiting = step.Reason
	}
	a.WakeUp()
	return started, nil
}

// CancelTask cancels the restore of a task if one is running. Otherwise it
// cancels the running transfer, or withdraws a pending request for a full run.
func (a *API) CancelTask(ctx context.Context, req control.CancelTask) (control.TaskChange, error) {
	t, err := a.taskMeant(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	change := control.TaskChange{Task: new(a.shownTask(t)), Cancelled: true}
	if restore := a.operations.get(restoreSubject(t)); restore.running() {
		restore.cancel(runs.ErrCancelled)
		return change, a.follow(ctx, restore, func(control.Operation) error { return nil })
	}
	if live, ok := a.Runs.Get(runs.Key{Side: state.Send, Task: t.Name}); ok {
		change.Run = live.Record().Number
		live.Cancel(runs.ErrCancelled)
		return change, nil
	}
	if !t.FullRequested {
		return control.TaskChange{}, control.Fail(control.CodeNotRunning, "task", t.Name)
	}
	change.Run = max(t.NextRun, 1)
	return change, a.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeTask(t.Name, func(t *state.Task) { t.FullRequested, t.RunRequested = false, time.Time{} })
	})
}

// RunAt is how one run of a task stands now.
func (a *API) RunAt(task string, number uint64) (control.Run, error) {
	rec, err := state.Read(a.Store, func(tx *state.Tx) (state.Run, error) {
		rec, _, err := tx.Run(state.Send, a.Me, task, number)
		return rec, err
	})
	if rec.Number != 0 {
		return a.shownRun(rec), err
	}
	return control.Run{
		Record: control.Record{Task: task, Number: number}, Side: control.SendSide, Result: control.ResultRunning, Reason: a.Steps.Get(task).Reason,
	}, err
}

// FollowRun tells how far a run has come until it is over. A run that has not
// begun yet is waited for.
func (a *API) FollowRun(ctx context.Context, req control.FollowRun, send func(control.Run) error) error {
	task, err := a.taskMeant(req.Task)
	if err != nil {
		return err
	}
	if req.Run == 0 || req.Run > max(task.NextRun, 1) {
		return control.Fail(control.CodeRunNotFound, "task", task.Name, "run", req.Run)
	}
	return poll(ctx, a.Runs.Turned, func() (bool, error) {
		run, err := a.RunAt(task.Name, req.Run)
		if err != nil {
			return false, err
		}
		return run.Result.Final(), send(run)
	})
}

// History lists runs of both sides, here or of the whole mesh, newest first.
func (a *API) History(ctx context.Context, req control.HistoryRequest) ([]control.Run, error) {
	if req.Send && req.Receive {
		return nil, control.Usage("--send and --receive exclude each other.")
	}
	list, err := a.localHistory(req)
	if err != nil || !req.All {
		return list, err
	}
	there := SectionRequest{Section: sectionHistory, History: req}
	list = append(list, survey(ctx, a, a.Peers.Others(), there, func(r *control.Run, of string, _ time.Time) { r.Appliance, r.Self = of, false })...)
	slices.SortStableFunc(list, func(a, b control.Run) int { return b.Started.Compare(a.Started) })
	return list[:min(len(list), limitOf(req.Limit))], nil
}

// TaskHistory lists the newest runs of a task, newest first.
func (a *API) TaskHistory(_ context.Context, req control.HistoryRequest) ([]control.Run, error) {
	t, err := a.taskMeant(req.Task)
	if err != nil {
		return nil, err
	}
	req.Task, req.Send = t.Name, true
	return a.localHistory(req)
}

// ReceiveHistory lists the newest runs into one replica, newest first. One whose first run
// failed has a history and is not on a disk.
func (a *API) ReceiveHistory(ctx context.Context, req control.HistoryRequest) ([]control.Run, error) {
	newest, err := state.Read(a.Store, func(tx *state.Tx) ([]state.Run, error) {
		return tx.Runs(state.RunFilter{Side: state.Receive, Limit: 1, Each: true})
	})
	if err != nil {
		return nil, err
	}
	one, none := control.Find("replica", req.Replica, newest, func(rec state.Run) string { return rec.Share + "@" + a.Peers.NameOf(rec.Peer) })
	if none != nil { // it may be on a disk all the same
		_, err := a.findReplica(ctx, req.Replica)
		return []control.Run{}, err
	}
	return a.recorded(req, state.RunFilter{Side: state.Receive, Peer: one.Peer, Share: one.Share})
}

func (a *API) localHistory(req control.HistoryRequest) ([]control.Run, error) {
	of := state.RunFilter{Task: req.Task}
	switch {
	case req.Send:
		of.Side = state.Send
	case req.Receive:
		of.Side = state.Receive
	}
	return a.recorded(req, of)
}

func limitOf(n int64) int {
	if n <= 0 {
		return 20
	}
	return int(min(n, 10000))
}

func sinceOf(s int64) time.Time {
	if s <= 0 {
		return time.Time{}
	}
	return time.Now().Add(-control.Seconds(float64(s)))
}

// recorded lists runs, newest first. Where only failed ones are wanted all are read, as the
// others tell which made up for them.
func (a *API) recorded(req control.HistoryRequest, of state.RunFilter) ([]control.Run, error) {
	if of.Since = sinceOf(req.SinceSeconds); !req.Failed {
		of.Limit = limitOf(req.Limit)
	}
	all, err := state.Read(a.Store, func(tx *state.Tx) ([]state.Run, error) { return tx.Runs(of) })
	list, madeUp := []control.Run{}, map[runs.Key]uint64{}
	for _, rec := range all {
		shown := a.shownRun(rec)
		switch shown.Result {
		case control.ResultOK, control.ResultUnchanged:
			madeUp[runs.KeyOf(rec)] = rec.Number
		case control.ResultRunning:
		default:
			shown.MadeUpBy = madeUp[runs.KeyOf(rec)]
		}
		if !req.Failed || shown.Result == control.ResultFailed {
			list = append(list, shown)
		}
	}
	return list[:min(len(list), limitOf(req.Limit))], err
}

// shownRun is a run as it is recorded, with its live figures while it lasts here.
func (a *API) shownRun(rec state.Run) control.Run {
	live, ok := a.Runs.Live(rec)
	if ok {
		rec = live.Record()
	}
	shown := control.Run{
		Record: rec.Record, Appliance: a.Name(), Self: true, Side: rec.Side.String(), Peer: a.Peers.NameOf(rec.Peer), Result: ResultOf(rec),
		ApartBytes: rec.ApartBytes, WireBytes: rec.WireBytes, Chunks: control.Chunks(rec.Chunks),
	}
	if rec.Kind != state.Unchanged {
		shown.Kind = rec.Kind.String()
	}
	switch {
	case rec.State.Final():
		lasted := rec.Ended.Sub(rec.Started)
		shown.TookSeconds = new(lasted.Seconds())
		if rec.StreamBytes > 0 && lasted > 0 {
			shown.BytesPerSecond = new(float64(rec.StreamBytes) / lasted.Seconds())
		}
		if rec.Code != "" {
			shown.Reason, shown.Error = runs.ReasonOf(rec), runs.ToldOf(rec)
			shown.Error.Exit = control.ExitTransfer
		}
	case !ok:
		shown.Result, shown.Reason = a.cutOff(rec, shown.Peer)
	default:
		if rate := live.Applied.Rate(time.Now(), rec.AppliedBytes); rate > 0 {
			shown.BytesPerSecond = &rate
		}
		if limit := a.Limits.Lowest(rec); limit > 0 && rec.Side == state.Send {
			shown.LimitBytesPerSecond = &limit
			shown.AtLimit = live.Line.Rate(time.Now(), rec.DataBytes) >= 0.8*float64(limit) // from there on it is what holds the run back
		}
	}
	return shown
}

// cutOff says how a run stands whose end is not known here, as a crash or the line cut it
// off. The next run asks the target; without a next one it has failed as far as can be told.
func (a *API) cutOff(rec state.Run, peer string) (control.Result, string) {
	if rec.Side == state.Receive {
		return control.ResultRunning, "it was cut off; what pool " + rec.Pool + " holds decides, once it is there"
	}
	task, err := state.Read(a.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(rec.Task) })
	if err == nil && !task.Enabled || !a.Members.Has(rec.Peer) {
		return control.ResultFailed, "it was cut off, and no run asks " + peer + " how it ended"
	}
	return control.ResultRunning, "the answer of " + peer + " was lost; the next run asks for it"
}

// ResultOf returns how a run ended, in a history's words.
func ResultOf(rec state.Run) control.Result {
	switch {
	case !rec.State.Final():
		return control.ResultRunning
	case rec.State == state.Done && rec.Kind == state.Unchanged:
		return control.ResultUnchanged
	case rec.State == state.Done:
		return control.ResultOK
	}
	return control.Result(rec.State.String()) // failed, cancelled, paused
}
