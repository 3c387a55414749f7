package gateways

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/jitter"
	"btrmesh/stream/gateway"
)

const (
	refreshInterval = time.Minute // notices invites that have expired
	firstRetry      = time.Second
	longestRetry    = 15 * time.Second
)

// Used is the state of this appliance's registration at a gateway.
type Used struct {
	ID           certs.ID
	IsMember     bool
	Address      string // host:port; for a member, the best known one
	IsRegistered bool
	Problem      error     // why it is not registered; nil during the first attempt
	Since        time.Time // of IsRegistered

	changedAt time.Time // the monotonic reading of Since
}

// Elapsed returns for how long IsRegistered has had its value.
func (u *Used) Elapsed() time.Duration { return time.Since(u.changedAt) }

func (u *Used) markChange(now time.Time) {
	u.Since = now
	u.changedAt = time.Now()
}

// registration keeps this appliance registered at one gateway.
type registration struct {
	state   Used // guarded by Service.mu
	changed chan struct{}
	stop    context.CancelFunc
}

// Refresh tells the service that the gateways or their possible callers may have changed. It does not block.
func (svc *Service) Refresh() { signal(svc.refresh) }

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default: // a signal is already pending
	}
}

// Run maintains the registrations until ctx is done.
func (svc *Service) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	tick := time.NewTicker(refreshInterval)
	defer tick.Stop()
	for {
		svc.server.Enforce() // a member may have been removed
		svc.reconcile(ctx, &running)
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case <-svc.refresh:
		}
	}
}

// wanted returns the gateways at which this appliance should be registered.
func (svc *Service) wanted() map[certs.ID]Used {
	all := map[certs.ID]Used{}
	for _, id := range svc.Peers.MemberGateways() {
		if id != svc.Me {
			all[id] = Used{ID: id, IsMember: true}
		}
	}
	for _, used := range svc.settings.Load().Used {
		all[used.ID] = Used{ID: used.ID, Address: used.Address}
	}
	return all
}

func (svc *Service) reconcile(ctx context.Context, running *sync.WaitGroup) {
	wanted := svc.wanted()
	var callers []certs.ID
	if len(wanted) > 0 {
		callers = svc.listCallers()
	}

	svc.mu.Lock()
	defer svc.mu.Unlock()
	hasNewCallers := !slices.Equal(callers, svc.callers)
	svc.callers = callers
	for id, r := range svc.registrations {
		if now, isWanted := wanted[id]; !isWanted || now.Address != r.state.Address {
			r.stop()
			delete(svc.registrations, id)
		} else if hasNewCallers {
			signal(r.changed)
		}
	}
	for id, used := range wanted {
		if svc.registrations[id] == nil {
			svc.registrations[id] = svc.start(ctx, used, running)
		}
	}
}

// listCallers returns the keys that may call this appliance through a gateway.
func (svc *Service) listCallers() []certs.ID {
	callers := slices.Collect(maps.Keys(svc.Members.Snapshot().Members))
	callers = append(callers, svc.GuestKeys()...)
	invites, err := svc.Members.InviteKeys()
	if err != nil {
		svc.Log.Error("cannot list the invites for gateways", "err", err)
	}
	for _, key := range invites {
		caller, err := key.Caller()
		if err != nil {
			svc.Log.Error("cannot list an invite for gateways", "err", err)
			continue
		}
		callers = append(callers, caller.ID())
	}
	slices.SortFunc(callers, certs.ID.Compare)
	return callers
}

func (svc *Service) start(ctx context.Context, used Used, running *sync.WaitGroup) *registration {
	ctx, stop := context.WithCancel(ctx)
	used.markChange(svc.Now())
	r := &registration{state: used, changed: make(chan struct{}, 1), stop: stop}
	running.Go(func() { svc.stayRegistered(ctx, r, used) })
	return r
}

// stayRegistered registers again after every failure, until ctx is done.
func (svc *Service) stayRegistered(ctx context.Context, r *registration, at Used) {
	pause := firstRetry
	spread := jitter.New(svc.Me, at.ID)
	callee := gateway.Callee{
		Callers: svc.currentCallers, Changed: r.changed,
		Registered: func() {
			pause = firstRetry
			svc.note(r, nil)
		},
	}
	for {
		err := svc.Net.Register(ctx, svc.routeTo(at), callee)
		if ctx.Err() != nil {
			return
		}
		svc.note(r, err)
		select {
		case <-time.After(pause/2 + spread.UpTo(pause/2)):
		case <-ctx.Done():
			return
		}
		pause = min(2*pause, longestRetry)
	}
}

func (svc *Service) routeTo(g Used) gateway.Route {
	if g.IsMember {
		return gateway.Route{ID: g.ID, Addresses: svc.Peers.Addresses(g.ID)}
	}
	return gateway.Route{ID: g.ID, Addresses: []string{g.Address}}
}

func (svc *Service) currentCallers() []certs.ID {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return svc.callers
}

// note records that a registration has begun, or why it has ended.
func (svc *Service) note(r *registration, problem error) {
	isRegistered := problem == nil
	svc.mu.Lock()
	hasChanged := r.state.IsRegistered != isRegistered
	if hasChanged {
		r.state.markChange(svc.Now())
	}
	r.state.IsRegistered = isRegistered
	r.state.Problem = problem
	id := r.state.ID
	svc.mu.Unlock()

	if hasChanged {
		svc.Log.Info("registration at a gateway changed", "gateway", id.Short(), "registered", isRegistered, "err", problem)
	}
}

// Used returns the gateways at which this appliance registers, those outside the mesh first.
func (svc *Service) Used() (list []Used) {
	for id, used := range svc.wanted() {
		used.markChange(svc.Now())
		svc.mu.Lock()
		if r := svc.registrations[id]; r != nil && r.state.Address == used.Address {
			used = r.state
		}
		svc.mu.Unlock()
		list = append(list, used)
	}
	slices.SortFunc(list, func(a, b Used) int { return cmp.Or(cmp.Compare(b.Address, a.Address), a.ID.Compare(b.ID)) })
	for i, used := range list {
		list[i].Address = cmp.Or(svc.routeTo(used).Addresses...)
	}
	return list
}

// awaitRegistration waits briefly, so that the next command finds this appliance at a gateway that it has just added.
func (svc *Service) awaitRegistration(ctx context.Context, id certs.ID) error {
	const patience, interval = 20 * time.Second, 50 * time.Millisecond
	for start := time.Now(); time.Since(start) < patience; {
		if slices.ContainsFunc(svc.Used(), func(u Used) bool { return u.ID == id && u.IsRegistered }) {
			break
		}
		select {
		case <-time.After(interval):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil // Used says why a registration is still missing
}
