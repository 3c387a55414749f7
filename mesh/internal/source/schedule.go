package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"btrmesh/mesh/plan"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// Limits on concurrent runs: in total, to one target, and from one pool. plan.Plan allows one
// more short run for each.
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
		steps, err := svc.plan(&tasks, time.Now().UTC())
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
		svc.sleep(ctx, steps)
	}
	return nil
}

// pause stops the run of a task whose window has closed. A run that has sent all its data may
// finish, since it needs no more bandwidth.
func (svc *Service) pause(step plan.Step) {
	live, ok := svc.Runs.Get(runs.Key{Side: state.Send, Task: step.Task})
	if ok && live.Record().State < state.Committing {
		live.Cancel(&runs.PausedError{Until: strings.TrimPrefix(step.Reason, "paused ")})
	}
}

// prepare registers the runs of one group and returns a function that executes them. Each run
// records its own failure.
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

// sleep sleeps until the next step is due, or something changes.
func (svc *Service) sleep(ctx context.Context, steps []plan.Step) {
	timer := time.NewTimer(untilNext(steps, time.Now()))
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
		if !s.Until.IsZero() {
			sleep = min(sleep, max(s.Until.Sub(now), 10*time.Millisecond))
		}
	}
	return sleep
}

// plan combines the stored tasks with the current state of runs, pools and peers,
// and lets the planner decide.
func (svc *Service) plan(tasks *roster, now time.Time) ([]plan.Step, error) {
	// Read the runs first: one that has ended by now has also stored its result.
	running := map[string]bool{}
	for _, run := range svc.Runs.All() {
		if rec := run.Stored(); rec.Side == state.Send {
			running[rec.Task] = true
		}
	}
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err := errors.Join(err, tasks.refresh(svc.Store)); err != nil {
		return nil, fmt.Errorf("plan: %w", err)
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
		t.Running = running[t.Name]
		key := runs.FreshKey{Task: t.Name}
		t.LastStart, t.FreshAt = svc.Fresh.Latest(key, t.LastStart), svc.Fresh.Latest(key, t.FreshAt)
		if full != nil { // no run could be recorded
			t.Fault = full.Error()
		}
		tasks.planned = append(tasks.planned, t)
	}
	return plan.Plan(plan.View{
		ServiceOn: !me.ServiceOff, Tasks: tasks.planned, Zone: svc.Zone(),
		MaxRunning: maxRunning, MaxPerPeer: MaxPerPeer, MaxPerPool: MaxPerPool,
	}, now), nil
}

// routeState is the current state of the pools and the peer of a route.
type routeState struct {
	peerName    string
	peerRemoved bool
	peerBack    time.Time
	obstacle    string // why a pool cannot be used; empty if all can
}

func (svc *Service) inspectRoute(r route) routeState {
	s := routeState{
		peerName: svc.Peers.NameOf(r.target), peerBack: svc.Peers.Get(r.target).Back,
		obstacle: svc.Pools.Of(r.pool, r.poolName).Obstacle(),
	}
	switch {
	case r.target == svc.Me:
		s.obstacle = cmp.Or(s.obstacle, svc.Pools.Of(r.targetDisk, r.targetPool).Obstacle())
	case !svc.Members.Has(svc.Me) && !svc.Peers.Connected(r.target): // a peer that keeps this appliance stays connected
		s.peerName, s.peerRemoved = svc.Name(), true
	default:
		s.peerRemoved = !svc.Members.Has(r.target)
	}
	return s
}

// invalidSetting returns why a task cannot run until it is edited, or "". Another version may have
// stored a setting that this one cannot parse.
func invalidSetting(t state.Task) string {
	if _, err := plan.ParseWindow(t.Window); t.Window != "" && err != nil {
		return fmt.Sprintf("its window %q cannot be read; set it with sudo btrmesh task edit %s --window", t.Window, t.Name)
	}
	return ""
}
