package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/mesh/say"
	"btrmesh/state"
)

// The bounds of what a task may ask for.
const (
	mostEverySeconds = 366 * 24 * 3600

	leastVerifySeconds = 3600
	mostKeptSource     = 1000
	mostRate           = 1 << 50 // bytes per second
)

// checkSettings refuses settings that cannot be, and puts texts into their usual form.
func checkSettings(s *control.TaskSettings) error {
	switch {
	case s.EverySeconds < control.LeastEverySeconds:
		return control.Fail(control.CodeFrequencyTooSmall, "every", s.EverySeconds)
	case s.EverySeconds > mostEverySeconds:
		return control.Usage("frequency is %d s; the most is %d s (a year).", s.EverySeconds, mostEverySeconds)
	case s.KeepSource < 1 || s.KeepSource > mostKeptSource:
		return control.Usage("--keep-source is between 1 and %d.", mostKeptSource)
	case s.VerifyEverySeconds != 0 && s.VerifyEverySeconds < leastVerifySeconds || s.VerifyEverySeconds > mostEverySeconds:
		return control.Usage("--verify-every is between 1h and 366d, or off.")
	case s.Window == "" && s.OutsideBytesPerSecond != 0:
		return control.Errorf(control.CodeBadWindow, "there is no time outside of a window without a window.")
	}
	keep, err := plan.ParseKeep(s.KeepTarget)
	if err != nil {
		return control.Usage("%v.", err)
	}
	s.KeepTarget = keep.String()
	if s.Window != "" {
		w, err := plan.ParseWindow(s.Window)
		if err != nil {
			return control.Fail(control.CodeBadWindow, "window", s.Window, "why", err)
		}
		s.Window = w.String()
	}
	return errors.Join(checkRate("--bwlimit", s.LimitBytesPerSecond), checkRate("outside", s.OutsideBytesPerSecond))
}

// checkRate accepts 0, which is none.
func checkRate(what string, bytesPerSecond int64) error {
	if bytesPerSecond != 0 && (bytesPerSecond < control.LeastRate || bytesPerSecond > mostRate) {
		return control.Fail(control.CodeBadRate, "what", what, "text", fmt.Sprint(bytesPerSecond))
	}
	return nil
}

// changeTask changes one task, and shows it. verb says in a dry run what would be done
// to it.
func (a *API) changeTask(
	given string, dry control.Dry, verb string, change func(*state.Tx, *state.Task) (unchanged bool, err error),
) (done control.TaskChange, err error) {
	var t state.Task
	err = a.change(dry.DryRun, func(tx *state.Tx) (err error) {
		if t, err = a.findTask(tx, given); err != nil {
			return err
		}
		if done.Unchanged, err = change(tx, &t); err != nil {
			return err
		}
		return tx.PutTask(t)
	})
	if err != nil || dry.DryRun {
		return control.TaskChange{Plan: dry.Would("%s task %s", verb, t.Name)}, err
	}
	done.Task = new(a.shownTask(t))
	a.WakeUp()
	return done, nil
}

// EditTask changes what a task was given when it was added, but its two ends. The
// limit and the window act on a run under way at once.
func (a *API) EditTask(_ context.Context, req control.EditTask) (control.TaskChange, error) {
	if len(req.Set) == 0 || string(req.Set) == "{}" {
		return control.TaskChange{}, control.Usage("nothing to change is given.").Hint("btrmesh task edit --help")
	}
	var changes []control.Fact
	change, err := a.changeTask(req.Task, req.Dry, "edit", func(_ *state.Tx, t *state.Task) (unchanged bool, err error) {
		before := new(say.Style).Settings(t.Settings)
		err = merge(&t.Settings, req.Set)
		changes = nil // it may be called again
		for i, is := range new(say.Style).Settings(t.Settings) {
			if was := before[i].Text; was != is.Text {
				changes = append(changes, control.Fact{Name: is.Name, Text: was + " → " + is.Text})
			}
		}
		return len(changes) == 0, err
	})
	if err != nil {
		return change, err
	}
	if req.DryRun {
		change.Plan.Facts = changes
		return change, nil
	}
	change.Changes = changes
	if live, ok := a.Runs.Get(runs.Key{Side: state.Send, Task: change.Task.Name}); ok {
		change.Run = live.Stored().Number
	}
	a.Log.Info("task edited", "event", "task.edited", "task", change.Task.Name, "changes", len(changes))
	return change, nil
}

// merge applies a JSON merge patch to settings, or says what is wrong with it.
func merge(s *control.TaskSettings, patch []byte) error {
	d := json.NewDecoder(bytes.NewReader(patch))
	d.DisallowUnknownFields()
	if err := d.Decode(s); err != nil {
		return control.Usage("cannot read what is to be set: %v.", err)
	}
	return checkSettings(s)
}

func (a *API) EnableTask(_ context.Context, req control.TaskRequest) (control.TaskChange, error) {
	return a.setEnabled(req.Task, true, req.Dry)
}

// DisableTask ends nothing that is running unless told so: tasks are never
// deleted, so that their history stays.
func (a *API) DisableTask(ctx context.Context, req control.DisableTask) (control.TaskChange, error) {
	t, err := a.taskMeant(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	var pool *pools.Pool
	if req.Release { // before anything is changed
		var leave func()
		if pool, leave, err = a.use(ctx, t.Pool, t.PoolName); err != nil {
			return control.TaskChange{}, err
		}
		defer leave()
		if err := a.mayRelease(ctx, pool, t); err != nil {
			return control.TaskChange{}, err
		}
	}
	change, err := a.setEnabled(req.Task, false, req.Dry)
	if err != nil || req.DryRun {
		return change, err
	}
	if req.Release {
		released, err := pool.ReleaseAll(ctx, t.Name)
		change.Released = &released
		return change, err
	}
	if live, ok := a.Runs.Get(runs.Key{Side: state.Send, Task: change.Task.Name}); ok {
		change.Run, change.Cancelled = live.Record().Number, req.Now
		if req.Now {
			live.Cancel(runs.ErrCancelled)
		}
	}
	return change, nil
}

// mayRelease refuses to delete the snapshots of a task while a run needs them or
// while they may be the only copy of its share.
func (a *API) mayRelease(ctx context.Context, pool *pools.Pool, t state.Task) error {
	if _, running := a.Runs.Get(runs.Key{Side: state.Send, Task: t.Name}); running {
		return control.Usage("%s is running and needs its snapshots.", t.Name).Hint(shell.Command("btrmesh task cancel %s", t.Name))
	}
	_, err := pool.ShareByUUID(ctx, t.ShareUUID)
	if !t.ReceivedFrom.IsZero() {
		_, _, err = pool.Received(ctx, t.ReceivedFrom.String(), t.Received(), pools.Any)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	all, err := pool.Snapshots.Snapshots(ctx)
	held := keep(all, func(s btrfs.Snapshot) bool { return s.HeldBy(t.Name) })
	if err != nil || len(held) == 0 {
		return err
	}
	replicas, err := a.replicasOn(ctx, state.Peer{ID: t.Target, Name: a.Peers.NameOf(t.Target)}, t.TargetPool)
	for _, r := range replicas {
		if r.ShareUUID == t.ShareUUID && r.State != control.StateRefused && r.State != control.StateFailed {
			return nil
		}
	}
	refusal := control.Usage("%s is gone, and the snapshots of %s may be its only copy.", t.Share, t.Name).
		Hint(shell.Command("sudo btrmesh task restore %s --snapshot %s --as %s", t.Name, held[len(held)-1].Name, t.Share))
	if err != nil {
		return refusal.Fact("%v", err)
	}
	return refusal
}

func (a *API) setEnabled(given string, on bool, dry control.Dry) (control.TaskChange, error) {
	verb := map[bool]string{true: "enable", false: "disable"}[on]
	change, err := a.changeTask(given, dry, verb, func(_ *state.Tx, t *state.Task) (unchanged bool, err error) {
		if t.Enabled == on {
			return true, nil
		}
		t.Enabled, t.Changed = on, a.Now()
		t.Failures, t.NextTry, t.FullRequested = 0, time.Time{}, false
		return false, a.handedOver(*t)
	})
	if err == nil && !dry.DryRun && !change.Unchanged {
		a.Log.Info("task switched", "event", "task."+verb+"d", "task", change.Task.Name, "enabled", on)
	}
	return change, err
}
