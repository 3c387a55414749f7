package api

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/replication/places"
	"btrmesh/mesh/text/sharecount"
	"btrmesh/state"
)

// RunAt returns the current state of a task's run.
func (a *API) RunAt(task string, number uint64) (control.Run, error) {
	rec, err := state.Read(a.Store, func(tx *state.Tx) (state.Run, error) {
		rec, _, err := tx.Run(state.Send, a.Me, task, number)
		return rec, err
	})
	if rec.Number != 0 {
		return a.svc.View.Run(rec), err
	}
	return control.Run{
		Task: task, Number: number, Side: control.SendSide, Result: control.ResultRunning,
		Reason: phrase.Of(a.Steps.Get(task).Reason),
	}, err
}

// ReceivedRun returns the current state of an incoming run. source is the name that the history gives its sender.
func (a *API) ReceivedRun(source, task string, number uint64) (control.Run, error) {
	rec, err := state.Read(a.Store, func(tx *state.Tx) (state.Run, error) {
		newest, err := tx.Runs(state.RunFilter{Side: state.Receive, Limit: 1, Each: true})
		if err != nil {
			return state.Run{}, err
		}
		for _, last := range newest {
			if last.Task != task || a.Peers.NameOf(last.Peer) != source {
				continue
			}
			if rec, found, err := tx.Run(state.Receive, last.Peer, task, number); err != nil || found {
				return rec, err
			}
		}
		return state.Run{}, fail.RunNotFound(task, number)
	})
	if err != nil {
		return control.Run{}, err
	}
	return a.svc.View.Run(rec), nil
}

// FollowRun sends the progress of a run until it ends. It waits for a run that has not started yet, unless
// its task is stopped.
func (a *API) FollowRun(ctx context.Context, req control.FollowRun, send func(control.Run) error) error {
	task, err := a.resolveTask(req.Task)
	if err != nil {
		return err
	}
	if req.Run == 0 || req.Run > max(task.NextRun, 1) {
		return fail.RunNotFound(task.Name, req.Run)
	}
	return operation.Poll(ctx, a.Runs.Turned, func() (bool, error) {
		stopped := a.svc.Tasks.CheckQueued(task.Name) // first, so that a run that ends meanwhile is seen
		run, err := a.RunAt(task.Name, req.Run)
		if err != nil {
			return false, err
		}
		if stopped != nil && !run.Result.Final() && run.Started.IsZero() {
			return false, stopped
		}
		if !run.Result.Final() {
			// If the answer to this run was lost, the next run asks for it. Report why that one failed.
			next, err := a.RunAt(task.Name, req.Run+1)
			if err == nil && next.Result == control.ResultFailed {
				run.Result, run.Reason, run.Error = next.Result, next.Reason, next.Error
				run.ErrorWithFileNames = next.ErrorWithFileNames
			}
		}
		return run.Result.Final(), send(run.WithFileNames(ctx))
	})
}

// History lists outgoing and incoming runs, newest first. With req.All it covers the whole mesh.
func (a *API) History(ctx context.Context, req control.HistoryRequest) ([]control.Run, error) {
	if req.Send && req.Receive {
		return nil, problem.BadFlags("--send and --receive cannot be used together.")
	}
	list, err := a.localHistory(req)
	if err != nil {
		return nil, err
	}
	sharetree.MarkParts(list, func(r *control.Run) (string, string, *string) {
		source, share := sharecount.CutSource(r.Share)
		return r.Side + ":" + r.Peer + ":" + source, share, &r.PartOf
	})
	if !req.All {
		return list, nil
	}
	there := places.Request{Section: places.History, History: req}
	list = append(list, survey(ctx, a, a.Peers.Others(), there, func(r *control.Run, of string, _ time.Time) {
		r.Appliance, r.Self = of, false
	})...)
	slices.SortStableFunc(list, func(a, b control.Run) int { return b.Started.Compare(a.Started) })
	return list[:min(len(list), limitOf(req.Limit))], nil
}

// TaskHistory lists the newest runs of a task, newest first.
func (a *API) TaskHistory(ctx context.Context, req control.HistoryRequest) ([]control.Run, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return nil, err
	}
	req.Task, req.Send = t.Name, true
	list, err := a.localHistory(req)
	return withFileNames(ctx, list), err
}

// withFileNames names the files at which runs failed, if an administrator asks.
func withFileNames(ctx context.Context, list []control.Run) []control.Run {
	for i, run := range list {
		list[i] = run.WithFileNames(ctx)
	}
	return list
}

// ReceiveHistory lists the recent runs into a replica, newest first. It also finds replicas that
// do not exist on disk because their first run failed.
func (a *API) ReceiveHistory(ctx context.Context, req control.HistoryRequest) ([]control.Run, error) {
	r, findErr := a.findReplica(ctx, req.Replica)
	if findErr == nil {
		list, err := a.recorded(req, runsInto(r))
		return withFileNames(ctx, list), err
	}
	if problem.AsError(findErr).Code == problem.CodeAmbiguous {
		return nil, findErr
	}
	newest, err := state.Read(a.Store, func(tx *state.Tx) ([]state.Run, error) {
		return tx.Runs(state.RunFilter{Side: state.Receive, Limit: 1, Each: true})
	})
	if err != nil {
		return nil, err
	}
	one, none := problem.Find("replica", req.Replica, newest, func(rec state.Run) string {
		return rec.Share + "@" + a.Peers.NameOf(rec.Peer)
	})
	if none != nil {
		return nil, findErr
	}
	list, err := a.recorded(req, state.RunFilter{Side: state.Receive, Peer: one.Peer, Share: one.Share})
	return withFileNames(ctx, list), err
}

// runsInto selects the runs that wrote to a replica. A run into a vault has only the record of its sender.
func runsInto(r inventory.Replica) state.RunFilter {
	if task := cmp.Or(r.Record.Task, r.Newest().Task); task != "" && model.IsVault(r.Pool.Name) {
		return state.RunFilter{Side: state.Send, Task: task, Pool: r.Pool.Name}
	}
	return state.RunFilter{Side: state.Receive, Peer: r.ID.Source, Share: r.Share, Pool: r.Pool.Name}
}

func (a *API) localHistory(req control.HistoryRequest) ([]control.Run, error) {
	of := state.RunFilter{Task: req.Task}
	switch {
	case req.Send:
		of.Side = state.Send
	case req.Receive:
		of.Side = state.Receive
	}
	list, err := a.recorded(req, of)
	if err != nil || len(list) > 0 || req.Task == "" {
		return list, err
	}
	of.Task = ""
	of.Share = req.Task
	return a.recorded(req, of)
}

// IncomingRuns lists the transfers from other appliances that are under way, oldest first. A first copy has no replica yet.
func (a *API) IncomingRuns() (list []control.Run) {
	for _, run := range a.Engine.Runs.All() {
		rec := run.Record()
		isRestore := strings.HasPrefix(rec.Task, contact.RestoreTaskPrefix) // its operation shows the progress
		if rec.Side == state.Receive && rec.Peer != a.Me && run.Recorded() && !rec.State.Final() && !isRestore {
			list = append(list, a.svc.View.Run(rec))
		}
	}
	slices.SortFunc(list, func(x, y control.Run) int { return cmp.Or(x.Started.Compare(y.Started), cmp.Compare(x.Task, y.Task)) })
	return list
}

// The default and maximum number of runs in a history listing.
const (
	defaultHistoryLimit = 20
	maxHistoryLimit     = 10000
)

func limitOf(n int64) int {
	if n <= 0 {
		return defaultHistoryLimit
	}
	return int(min(n, maxHistoryLimit))
}

func (a *API) sinceOf(s int64) time.Time {
	if s <= 0 {
		return time.Time{}
	}
	return a.Now().Add(-quantity.Seconds(float64(s)))
}

// recorded lists stored runs, newest first. With req.Failed it still reads all runs, to find the
// successful run that followed each failure.
func (a *API) recorded(req control.HistoryRequest, of state.RunFilter) ([]control.Run, error) {
	of.Since = a.sinceOf(req.SinceSeconds)
	if !req.Failed {
		of.Limit = limitOf(req.Limit)
	}
	all, err := state.Read(a.Store, func(tx *state.Tx) ([]state.Run, error) { return tx.Runs(of) })
	list, madeUp := []control.Run{}, map[runs.Key]uint64{}
	for _, rec := range all {
		shown := a.svc.View.Run(rec)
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
