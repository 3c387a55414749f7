package mesh

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/hook"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// The most runs this appliance leads at once, in all, to one target and from one
// pool; but for one more each that is short: see plan.Plan.
const (
	maxRunning = 4
	maxPerPeer = 2
	maxPerPool = 3
)

// longestNap bounds how long the schedule sleeps: clocks jump, pools come back.
const longestNap = 30 * time.Second

// schedule starts the runs that fall due until ctx is done, and waits for them.
func (n *Node) schedule(ctx context.Context) error {
	var g sync.WaitGroup
	defer g.Wait()
	for ctx.Err() == nil {
		steps, err := n.plan(time.Now().UTC())
		if err != nil {
			n.log.Error("schedule not planned", "err", err)
		}
		n.steps.Set(steps)
		for _, step := range steps {
			if step.Kind == plan.Pause {
				n.pause(step)
			} else {
				runs.SetRate(n.limits.Task(step.Task), step.Limit)
			}
		}
		for _, starts := range plan.Groups(steps) {
			g.Go(n.prepare(ctx, starts))
		}
		n.wentRound(&n.rounds.schedule)
		n.nap(ctx, steps)
	}
	return nil
}

// pause ends the run of a task whose window has ended. What is all sent goes on:
// it takes no more of the line.
func (n *Node) pause(step plan.Step) {
	live, ok := n.runs.Get(runs.Key{Side: state.Send, Task: step.Task})
	if ok && live.Record().State < state.Committing {
		live.Cancel(&runs.PausedError{Until: strings.TrimPrefix(step.Reason, "paused ")})
	}
}

// prepare makes the runs of one group known, and returns what carries them out. A run's own
// failure is in its record.
func (n *Node) prepare(ctx context.Context, starts []plan.Step) func() {
	g := newGroup(n)
	var runs []func()
	for _, step := range starts {
		ctx, cancel := context.WithCancelCause(ctx)
		s, err := n.newSending(step.Task, g, cancel)
		if err != nil || s == nil {
			cancel(nil)
			if err != nil {
				n.log.Error("run not started", "task", step.Task, "err", err)
			}
			continue
		}
		n.log.Debug("run starts", "task", step.Task, "reason", step.Reason)
		g.awaited[s] = true
		runs = append(runs, func() {
			defer cancel(nil)
			if err := s.execute(ctx); err != nil {
				n.log.Error("run not recorded", "task", step.Task, "err", err)
			}
		})
	}
	return func() {
		var all sync.WaitGroup
		for _, run := range runs {
			all.Go(run)
		}
		all.Wait()
		g.sends.Wait()
	}
}

// nap sleeps until the next step is due, or something changes.
func (n *Node) nap(ctx context.Context, steps []plan.Step) {
	timer := time.NewTimer(untilNext(steps, time.Now()))
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	case <-n.wake:
	}
}

func untilNext(steps []plan.Step, now time.Time) time.Duration {
	nap := longestNap
	for _, s := range steps {
		if !s.Until.IsZero() {
			nap = min(nap, max(s.Until.Sub(now), 10*time.Millisecond))
		}
	}
	return nap
}

// plan gathers what is known and lets the planner decide.
func (n *Node) plan(now time.Time) ([]plan.Step, error) {
	full := n.store.Writable()
	view := plan.View{MaxRunning: maxRunning, MaxPerPeer: maxPerPeer, MaxPerPool: maxPerPool, Zone: n.cfg.Zone()}
	err := n.store.View(func(tx *state.Tx) error {
		me, err := tx.Appliance()
		if err != nil {
			return err
		}
		view.ServiceOn = !me.ServiceOff
		tasks, err := tx.Tasks()
		if err != nil {
			return err
		}
		for _, t := range tasks {
			planned, err := n.plannedTask(tx, t)
			if err != nil {
				return err
			}
			if full != nil { // no run could be recorded
				planned.Fault = full.Error()
			}
			view.Tasks = append(view.Tasks, planned)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("plan: %w", err)
	}
	return plan.Plan(view, now), nil
}

func (n *Node) plannedTask(tx *state.Tx, t state.Task) (plan.Task, error) {
	pool := n.pools.Of(t.Pool, t.PoolName)
	_, running := n.runs.Get(runs.Key{Side: state.Send, Task: t.Name})
	last, _, err := tx.LastRun(t.Name)
	if err != nil {
		return plan.Task{}, err
	}
	isLocal := t.Target == n.me
	target, removed := n.peers.NameOf(t.Target), !isLocal && !n.members.Has(t.Target)
	if !isLocal && !n.members.Has(n.me) && !n.peers.Connected(t.Target) { // who keeps this appliance stays connected
		target, removed = n.name(), true
	}
	obstacle := pool.Obstacle()
	if into := n.pools.Of(t.TargetDisk, t.TargetPool); isLocal && obstacle == "" {
		obstacle = into.Obstacle()
	}
	return plan.Task{
		PeerRemoved: removed,
		Name:        t.Name, Share: t.Share, ShareUUID: t.ShareUUID, PoolName: t.PoolName, Peer: t.Target, PeerName: target,
		Every: time.Duration(t.EverySeconds) * time.Second, Enabled: t.Enabled, Running: running,
		Requested: !t.RunRequested.IsZero(), PoolProblem: obstacle, Created: t.Created,
		LastStart: n.fresh.Latest(runs.FreshKey{Task: t.Name}, last.Started), FreshAt: n.fresh.Task(t), Failures: int(t.Failures), NextTry: t.NextTry, LastError: runs.ToldOf(last).Msg,
		LastEnd: cmp.Or(last.Ended, last.Started), Lost: lost(last), PeerBack: n.peers.Get(t.Target).Back, Paused: last.State == state.Paused,
		Busy: t.Busy, Replicated: !t.Base.IsZero(), Took: t.Took, Hours: plan.HoursOf(t.Settings), Fault: faultOf(t),
	}, nil
}

// faultOf is what keeps a task from running until somebody sets it anew: another
// version of the program may have stored it.
func faultOf(t state.Task) string {
	if _, err := plan.ParseWindow(t.Window); t.Window != "" && err != nil {
		return fmt.Sprintf("its window %q cannot be read; set it with btrmesh task edit %s --window", t.Window, t.Name)
	}
	return ""
}

// lost tells a run that failed because the target was not reached or was lost, or
// whose end only the target knows.
func lost(rec state.Run) bool {
	switch rec.Code {
	case control.CodePeerUnreachable, runs.CodeConnectionLost, wire.ShuttingDown.String():
		return true
	}
	return rec.State != 0 && !rec.State.Final()
}

// ended is called once a run is over, however it ended.
func (n *Node) ended(ctx context.Context, run *runs.Run) {
	n.runs.Remove(run)
	rec := run.Stored()
	if !rec.State.Final() {
		return
	}
	peer := n.peers.NameOf(rec.Peer)
	n.metrics.Ended(rec, peer)
	at := map[state.RunState]hook.Moment{state.Done: hook.AfterSuccess, state.Failed: hook.AfterFailure}[rec.State]
	if rec.Side == state.Receive || rec.Kind == state.Unchanged || at == "" {
		return
	}
	facts := map[string]string{
		"task": rec.Task, "share": rec.Share, "target": peer, "pool": rec.Pool, "run": strconv.FormatUint(rec.Number, 10),
		"snapshot": rec.Snapshot, "bytes": strconv.FormatInt(rec.StreamBytes, 10),
	}
	if at == hook.AfterFailure {
		facts["error"] = runs.ReasonOf(rec)
	}
	if err := n.hooks.Run(context.WithoutCancel(ctx), at, facts); err != nil {
		n.log.Error("a hook failed", "event", "hook.failed", "task", rec.Task, "err", err)
	}
}
