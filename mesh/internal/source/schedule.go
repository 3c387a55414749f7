package source

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"btrmesh/mesh/internal/protocol"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// The most runs this appliance leads at once, in all, to one target and from one
// pool; but for one more each that is short: see plan.Plan.
const (
	maxRunning = 4
	MaxPerPeer = 2
	MaxPerPool = 3
)

// longestNap bounds how long the schedule sleeps: clocks jump, pools come back.
const longestNap = 30 * time.Second

// Schedule starts the runs that fall due until ctx is done, and waits for them.
func (svc *Service) Schedule(ctx context.Context) error {
	var g sync.WaitGroup
	defer g.Wait()
	for ctx.Err() == nil {
		steps, err := svc.plan(time.Now().UTC())
		if err != nil {
			svc.Log.Error("schedule not planned", "err", err)
		}
		svc.Steps.Set(steps)
		for _, step := range steps {
			if step.Kind == plan.Pause {
				svc.pause(step)
			} else {
				runs.SetRate(svc.Limits.Task(step.Task), step.Limit)
			}
		}
		for _, starts := range plan.Groups(steps) {
			g.Go(svc.prepare(ctx, starts))
		}
		svc.Planned()
		svc.nap(ctx, steps)
	}
	return nil
}

// pause ends the run of a task whose window has ended. What is all sent goes on:
// it takes no more of the line.
func (svc *Service) pause(step plan.Step) {
	live, ok := svc.Runs.Get(runs.Key{Side: state.Send, Task: step.Task})
	if ok && live.Record().State < state.Committing {
		live.Cancel(&runs.PausedError{Until: strings.TrimPrefix(step.Reason, "paused ")})
	}
}

// prepare makes the runs of one group known, and returns what carries them out. A run's own
// failure is in its record.
func (svc *Service) prepare(ctx context.Context, starts []plan.Step) func() {
	g := newGroup(svc)
	var runs []func()
	for _, step := range starts {
		ctx, cancel := context.WithCancelCause(ctx)
		s, err := svc.newSending(step.Task, g, cancel)
		if err != nil || s == nil {
			cancel(nil)
			if err != nil {
				svc.Log.Error("run not started", "task", step.Task, "err", err)
			}
			continue
		}
		svc.Log.Debug("run starts", "task", step.Task, "reason", step.Reason)
		g.awaited[s] = true
		runs = append(runs, func() {
			defer cancel(nil)
			if err := s.execute(ctx); err != nil {
				svc.Log.Error("run not recorded", "task", step.Task, "err", err)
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
func (svc *Service) nap(ctx context.Context, steps []plan.Step) {
	timer := time.NewTimer(untilNext(steps, time.Now()))
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	case <-svc.Wake:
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
func (svc *Service) plan(now time.Time) ([]plan.Step, error) {
	full := svc.Store.Writable()
	view := plan.View{MaxRunning: maxRunning, MaxPerPeer: MaxPerPeer, MaxPerPool: MaxPerPool, Zone: svc.Zone()}
	err := svc.Store.View(func(tx *state.Tx) error {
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
			planned, err := svc.plannedTask(tx, t)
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

func (svc *Service) plannedTask(tx *state.Tx, t state.Task) (plan.Task, error) {
	pool := svc.Pools.Of(t.Pool, t.PoolName)
	_, running := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name})
	last, _, err := tx.LastRun(t.Name)
	if err != nil {
		return plan.Task{}, err
	}
	isLocal := t.Target == svc.Me
	target, removed := svc.Peers.NameOf(t.Target), !isLocal && !svc.Members.Has(t.Target)
	if !isLocal && !svc.Members.Has(svc.Me) && !svc.Peers.Connected(t.Target) { // who keeps this appliance stays connected
		target, removed = svc.Name(), true
	}
	obstacle := pool.Obstacle()
	if into := svc.Pools.Of(t.TargetDisk, t.TargetPool); isLocal && obstacle == "" {
		obstacle = into.Obstacle()
	}
	return plan.Task{
		PeerRemoved: removed,
		Name:        t.Name, Share: t.Share, ShareUUID: t.ShareUUID, PoolName: t.PoolName, Peer: t.Target, PeerName: target,
		Every: time.Duration(t.EverySeconds) * time.Second, Enabled: t.Enabled, Running: running,
		Requested: !t.RunRequested.IsZero(), PoolProblem: obstacle, Created: t.Created,
		LastStart: svc.Fresh.Latest(runs.FreshKey{Task: t.Name}, last.Started), FreshAt: svc.Fresh.Task(t), Failures: int(t.Failures), NextTry: t.NextTry, LastError: runs.ToldOf(last).Msg,
		LastEnd: cmp.Or(last.Ended, last.Started), Lost: protocol.Lost(last), PeerBack: svc.Peers.Get(t.Target).Back, Paused: last.State == state.Paused,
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
