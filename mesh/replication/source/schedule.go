package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
)

// Limits on concurrent runs: in total, to one place, and from one pool. plan.Plan allows one
// more short run for each, and one run for a place that waits for slow ones.
const (
	maxRunning = 4
	MaxPerPeer = 2
	MaxPerPool = 3
)

// maxSleep limits the scheduler's sleep, so that it notices clock changes and returning
// pools.
const maxSleep = 30 * time.Second

// Schedule starts the runs that fall due until ctx is done, and waits for them.
func (svc *Service) Schedule(ctx context.Context) error {
	var g sync.WaitGroup
	defer g.Wait()
	var tasks roster
	for ctx.Err() == nil {
		svc.Steps.Begin()
		wasPlacing := svc.Placing.Load()
		view, err := svc.view(&tasks)
		if err != nil {
			svc.Log.Error("schedule not planned", "err", err)
		}
		now := svc.Now()
		steps := plan.Plan(view, now)
		svc.Steps.Set(steps)
		for _, step := range steps {
			if step.Kind == plan.Pause {
				svc.pause(step)
			}
		}
		for _, t := range view.Tasks { // also idle ones, whose limits apply to restores and repairs
			runs.SetRate(svc.Limits.Task(t.Name), t.Hours.LimitAt(now, view.Zone))
		}
		if wasPlacing || svc.Placing.Load() { // the view may have only some of the new tasks
			steps = slices.DeleteFunc(slices.Clone(steps), tasks.isNewlyPlaced)
		}
		for _, starts := range plan.Groups(steps) {
			g.Go(svc.prepare(ctx, starts, func(task string) plan.Round { return tasks.roundOf(view, task, now) }))
		}
		svc.requestCatchUps(view.Tasks)
		jobs, nextSnapshot := tasks.dueBacklogs(view, steps, now)
		for _, ofShare := range jobs {
			g.Go(func() { svc.maintainBacklogs(ctx, ofShare) })
		}
		svc.Planned()
		svc.sleep(ctx, min(untilNext(steps, svc.Now()), until(nextSnapshot, svc.Now())))
	}
	return nil
}

// pause stops the run of a task that is turned off, or whose window has closed. A run that has sent all its data may
// finish, since it needs no more bandwidth.
func (svc *Service) pause(step plan.Step) {
	live, ok := svc.Runs.Get(runs.Key{Side: state.Send, Task: step.Task})
	switch {
	case !ok || live.Record().State >= state.Committing:
	case step.Off:
		live.Cancel(runs.ErrTurnedOff)
	default:
		live.Cancel(&runs.PausedError{Until: strings.TrimPrefix(step.Reason, "paused ")})
	}
}

// prepare registers the runs of one group and returns a function that executes them. Each run
// records its own failure.
func (svc *Service) prepare(ctx context.Context, starts []plan.Step, roundOf func(task string) plan.Round) func() {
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
		s.wanted = roundOf(step.Task)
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

// sleep sleeps for d, or until something changes.
func (svc *Service) sleep(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	case <-svc.Wake:
	}
}

func untilNext(steps []plan.Step, now time.Time) time.Duration {
	sleep := maxSleep
	for _, s := range steps {
		sleep = min(sleep, until(s.Until, now))
	}
	return sleep
}

// until returns how long to sleep for a time, which is zero if there is none.
func until(t, now time.Time) time.Duration {
	if t.IsZero() {
		return maxSleep
	}
	return max(t.Sub(now), 10*time.Millisecond)
}

// view combines the stored tasks with the current state of runs, pools and peers.
func (svc *Service) view(tasks *roster) (plan.View, error) {
	// Read the runs first: one that has ended by now has also stored its result.
	running := map[string]state.RunState{}
	waiting := map[string]bool{}
	for _, run := range svc.Runs.All() {
		if rec := run.Stored(); rec.Side == state.Send {
			running[rec.Task] = rec.State
			waiting[rec.Task] = run.Waiting.Load()
		}
	}
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err := errors.Join(err, tasks.refresh(svc.Store)); err != nil {
		return plan.View{}, fmt.Errorf("plan: %w", err)
	}
	full := svc.Store.Writable()
	routes := map[route]routeState{}
	tasks.planned = tasks.planned[:0]
	for _, entry := range tasks.entries {
		r, ok := routes[entry.route]
		if !ok {
			r = svc.inspectRoute(entry.route)
			routes[entry.route] = r
		}
		t := entry.task
		t.PeerName, t.PeerRemoved, t.PeerBack, t.PoolProblem = r.peerName, r.peerRemoved, r.peerBack, r.obstacle
		if entry.route.target == svc.Me {
			t.LocalPlace = entry.route.targetPool
		}
		if entry.pausedByTarget && !t.Requested && !r.serviceOnAt.After(t.LastEnd) {
			t.PoolProblem = cmp.Or(t.PoolProblem, "the replication service is off on "+r.peerName)
		}
		t.PeerOffline = r.peerOffline
		t.Away = r.away
		t.Stuck = r.obstacle != "" || r.away || r.silent || waiting[t.Name]
		runState, isRunning := running[t.Name]
		t.Running, t.Sending = isRunning, isRunning && runState != state.Planned
		key := runs.FreshKey{Task: t.Name}
		t.LastStart, t.FreshAt = svc.Fresh.Latest(key, t.LastStart), svc.Fresh.Latest(key, t.FreshAt)
		if full != nil { // no run could be recorded
			t.Fault = full.Error()
		}
		tasks.planned = append(tasks.planned, t)
	}
	return plan.View{
		ServiceOn: !me.ServiceOff, Tasks: tasks.planned, Zone: svc.Zone(),
		MaxRunning: maxRunning, MaxPerPeer: MaxPerPeer, MaxPerPool: MaxPerPool,
	}, nil
}

// routeState is the current state of the pools and the peer of a route.
type routeState struct {
	peerName    string
	peerRemoved bool
	peerBack    time.Time
	peerOffline bool
	serviceOnAt time.Time // when another appliance was last known to accept runs
	obstacle    string    // why a pool cannot be used; empty if all can
	away        bool      // the target is a rotating disk that is unplugged, or an appliance that sleeps
	silent      bool      // another appliance reports that the target pool hangs
}

func (svc *Service) inspectRoute(r route) routeState {
	s := routeState{
		peerName: svc.Peers.NameOf(r.target), peerBack: svc.Peers.Get(r.target).Back,
		obstacle: svc.Pools.Of(r.pool, r.poolName).Obstacle(),
	}
	switch {
	case r.target.IsZero(): // a local-only task
	case r.target == svc.Me && r.mayBeAway: // by name, as on another appliance: the disk may never have been seen
		disk, isListed := svc.Pools.Place(r.targetPool)
		s.away = !isListed || disk.IsUnplugged()
		if !s.away {
			s.obstacle = cmp.Or(s.obstacle, disk.Obstacle())
		}
	case r.target == svc.Me:
		s.obstacle = cmp.Or(s.obstacle, svc.Pools.Of(r.targetDisk, r.targetPool).Obstacle())
	case !svc.Members.Has(svc.Me) && !svc.Peers.Connected(r.target): // a peer that keeps this appliance stays connected
		s.peerName, s.peerRemoved = svc.Name(), true
	default:
		s.peerRemoved = !svc.Members.Has(r.target)
		s.peerOffline = s.peerBack.IsZero()
		report := svc.Inventory.ReportOf(r.target)
		if report.ServiceOn {
			s.serviceOnAt = report.KnownAt()
		}
		disk, _ := report.Pool(r.targetPool)
		isAsleep := r.maySleep && !s.peerRemoved && !svc.Peers.Get(r.target).Online
		s.away = isAsleep || r.mayBeAway && disk.Unplugged
		s.silent = disk.Silent
	}
	return s
}

// invalidSetting returns why a task cannot run until it is edited, or "".
func invalidSetting(t state.Task) string {
	name, value := plan.InvalidSetting(t.Settings)
	if name == "" {
		return ""
	}
	return fmt.Sprintf("its %s %q cannot be read", name, value)
}
