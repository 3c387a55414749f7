package mesh

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/certs"
	"btrmesh/internal/platform"
	"btrmesh/internal/shell"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/api"
	"btrmesh/mesh/control"
	"btrmesh/mesh/hook"
	"btrmesh/mesh/internal/commands/gateways"
	"btrmesh/mesh/internal/commands/hosting"
	"btrmesh/mesh/internal/commands/policy"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/mesh/internal/facts/traffic"
	"btrmesh/mesh/internal/services"
	"btrmesh/mesh/internal/text/monitor"
	"btrmesh/mesh/member"
	"btrmesh/mesh/metrics"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/mesh/web"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// Config configures the daemon.
type Config struct {
	Name     string        // appliance name; empty keeps the stored name
	StateDir string        // holds identity.key and state/; accessible only to root
	Socket   string        // path of the unix socket of the local API
	Listen   string        // UDP address and port, such as ":7945"
	Pools    []pools.Place // empty: mounted btrfs file systems with a label
	Discover bool          // announce this appliance on the local network (mDNS)
	Version  string
	Log      *slog.Logger
	Zone     func() *time.Location     // returns the current time zone for task windows
	Noted    func() *control.Condition // returns a configuration warning, if any; may be nil
	Alerts   alert.Config
	Hooks    string              // directory of hook programs; empty disables hooks
	Metrics  string              // metrics listen address; if empty, only the local API serves metrics
	Alive    func(status string) // called once ready, then every few seconds while responsive; may be nil

	// CurrentAlerts, if not nil, replaces Alerts with settings that may change while the daemon runs.
	CurrentAlerts func() alert.Config

	Web web.Settings
}

// Node is a running appliance.
type Node struct {
	host        platform.Resources
	store       *state.Store
	pools       *pools.Set
	cfg         Config
	log         *slog.Logger
	me          certs.ID
	net         *stream.Endpoint
	control     *control.Server
	members     *member.Registry
	peers       *peers.Set
	gateways    *gateways.Service
	api         *api.API
	services    *services.Set
	web         *web.Server
	alerts      *alert.Teller
	hooks       hook.Set
	metrics     *metrics.Metrics
	currentName atomic.Pointer[string] // current appliance name
	instance    [16]byte               // random ID, new on every start
	runs        *runs.Set
	events      *api.Events
	limits      *runs.Limits
	wake        chan struct{} // wakes the scheduler
	steps       runs.Steps
	heartbeats  heartbeats
	fresh       runs.Fresh
	started     time.Time
}

func newNode(cfg Config, p platform.Resources) (*Node, error) {
	events := api.NewEvents()
	events.Now = p.Clock
	cfg.Log = events.Listen(cfg.Log)
	p.Pools.Log = cfg.Log
	n := &Node{
		host: p, store: p.Store, pools: p.Pools, cfg: cfg, log: cfg.Log, me: p.Identity.ID(), events: events, started: time.Now(),
		runs: runs.NewSet(), limits: new(runs.Limits), hooks: hook.Set{Dir: cfg.Hooks, Log: cfg.Log},
		wake: make(chan struct{}, 1),
	}
	n.fresh.Now = n.now
	rand.Read(n.instance[:])
	at, err := netip.ParseAddrPort(p.Conn.LocalAddr().String())
	if err != nil {
		return nil, err
	}
	n.peers = peers.New(peers.Config{
		Me: n.me, Name: n.name, Store: n.store, Log: n.log, Port: at.Port(), ListenHost: hostOf(cfg.Listen),
		Interfaces: p.Interfaces, Came: n.wakeUp, Now: n.now,
		Heard: func(peer certs.ID, pools []wire.PoolInfo) {
			n.services.Source.NoticeDisks(peer, pools)
			n.services.Source.NoticeGrants(peer, pools)
		},
		Looked: func() { n.heartbeat(&n.heartbeats.peers) },
	})
	if err := n.load(); err != nil {
		return nil, err
	}
	n.gateways, err = gateways.New(gateways.Deps{Me: n.me, Store: n.store, Members: n.members, Peers: n.peers, Log: n.log, Now: n.now})
	if err != nil {
		return nil, err
	}
	endpoint, err := stream.Listen(stream.Config{
		Identity: p.Identity, Conn: p.Conn, Name: n.name, Version: cfg.Version, Instance: n.instance,
		Member: n.members.Has, Removed: n.members.Removed, Refused: n.peers.HearRejection, Records: n.members,
		Pairing: n.members.Pairing, Addresses: n.peers.Addresses, Quiet: n.peers.IsQuiet, LanePolicy: n.peers.LanePolicy,
		Gateways: n.peers.GatewaysOf, Gateway: n.gateways.Server(), Guests: guests{n},
		Handler: n, TCP: p.TCP, DialTCP: p.DialTCP, Log: cfg.Log,
	})
	if err != nil {
		return nil, err
	}
	n.net = endpoint
	n.peers.Connect(endpoint)
	n.gateways.Net = endpoint
	n.services = services.New(services.Appliance{
		Me: n.me, Name: n.name, SetName: n.setName, Build: cfg.Version, Started: n.started, StreamVersion: n.host.StreamVersion,
		Machine: n.machine(),
		Store:   n.store, Pools: n.pools, Runs: n.runs, Steps: &n.steps, Fresh: &n.fresh, Limits: n.limits,
		Members: n.members, Peers: n.peers, Net: n.net, Gateways: n.gateways, Hooks: n.hooks, Log: n.log, Now: n.now, Zone: cfg.Zone,
		DialBucket: p.DialBucket,
		WakeUp:     n.wakeUp, Wake: n.wake, Offer: n.offer, Ended: n.ended, Planned: func() { n.heartbeat(&n.heartbeats.schedule) },
	})
	n.services.Inventory.Load()
	if err := shares.Migrate(n.store, n.services.Inventory.PromotedFrom()); err != nil {
		n.log.Error("share records not stored; they are derived from the tasks until the next start", "err", err)
	}
	if err := n.services.Vaults.Load(); err != nil {
		return nil, err
	}
	if err := n.services.Hosting.Load(); err != nil {
		return nil, err
	}
	n.gateways.GuestKeys = n.services.Hosting.Keys
	n.pools.Vaults = n.services.Vaults
	n.pools.Me = n.me.String()
	n.pools.StateDir = cfg.StateDir
	n.pools.Ready = func(ctx context.Context, pool *pools.Pool) {
		n.services.Catalog.Mounted(pool)
		n.services.Target.SettlePool(ctx, pool)
		n.services.Holders.SweepVisits(ctx, pool)
	}
	n.pools.Meant = n.referencedPools
	n.pools.Moved = n.wakeUp
	n.control = control.NewServer(control.Options{Appliance: n.name, Now: n.now, Log: cfg.Log})
	n.alerts = &alert.Teller{
		Config: cfg.Alerts, Appliance: n.name, Zone: cfg.Zone, Causes: n.services.Monitor.Problems,
		Stale: n.services.Monitor.Stale, Current: cfg.CurrentAlerts, Store: n.store, Log: cfg.Log, Now: n.now,
		Link: func() string { return n.web.RemoteURL() }, Names: n.services.View.Glossary,
	}
	n.api = api.Over(api.Engine{
		Me: n.me, StateDir: cfg.StateDir, KeyFile: filepath.Join(cfg.StateDir, keyName), Name: n.name, Rename: n.setName,
		Store: n.store, Pools: n.pools, Wanted: cfg.Pools, Runs: n.runs, Steps: &n.steps, Fresh: &n.fresh, Limits: n.limits,
		Members: n.members, Peers: n.peers, Net: n.net, Events: n.events, Log: n.log, WakeUp: n.wakeUp, Now: n.now, Zone: cfg.Zone,
		Noted: n.configConditions, Limitations: n.host.Limitations, StreamVersion: n.host.StreamVersion, Build: cfg.Version, Started: n.started,
		Teller: n.alerts,
	}, n.services)
	n.api.Routes(n.control)
	control.Handle(n.control, control.RouteAlertTest, n.testAlerts)
	n.metrics = metrics.New(n.api.PassiveStatus)
	n.metrics.Active = n.activeRuns
	n.metrics.Now = n.now
	control.Handle(n.control, control.RouteMetrics, func(ctx context.Context, _ control.None) (string, error) {
		return n.metrics.Text(ctx)
	})
	certificate, err := p.Identity.PageCertificate()
	if err != nil {
		return nil, err
	}
	n.web = web.New(web.Config{
		API: n.api, Certificate: certificate, Zone: cfg.Zone, Log: cfg.Log, Settings: cfg.Web, TestAlerts: n.testAlerts,
		Announce: n.peers.SetWebURL,
	})
	control.Handle(n.control, control.RouteWebLink, n.web.Link)
	control.Handle(n.control, control.RouteWebSetup, n.web.SetUp)
	control.Handle(n.control, control.RouteWebPassword, n.web.SetPassword)
	control.Handle(n.control, control.RouteWebListen, n.web.SetListen)
	return n, nil
}

// configConditions returns warnings about the configuration, alert delivery and hooks.
func (n *Node) configConditions() (list []control.Condition) {
	for _, condition := range []func() *control.Condition{n.cfg.Noted, n.alerts.Failed} {
		if condition == nil {
			continue
		}
		if c := condition(); c != nil {
			list = append(list, *c)
		}
	}
	for _, name := range n.hooks.Idle() {
		path := filepath.Join(n.hooks.Dir, name)
		list = append(list, control.Condition{
			Code: "hook.idle", Subject: path, Level: control.Note,
			Text:  path + " never runs: a hook's name must start with its event, such as before-snapshot.",
			Hints: []string{shell.Command("sudo mv %s %s", path, filepath.Join(n.hooks.Dir, "before-snapshot-"+name))},
		})
	}
	return list
}

// load reads the appliance name, bandwidth limits and membership from the store.
func (n *Node) load() error {
	err := n.store.View(func(tx *state.Tx) error {
		me, err := tx.Appliance()
		n.currentName.Store(&me.Name)
		return errors.Join(err, n.limits.Load(tx))
	})
	if err != nil {
		return err
	}
	n.members, err = member.New(member.Config{
		Identity: n.host.Identity, Store: n.store, Log: n.log, Now: n.now, Describe: n.description, Changed: n.membersChanged,
	})
	n.peers.Members = n.members
	return err
}

// run serves until ctx is done and waits for all of its goroutines before returning.
func (n *Node) run(ctx context.Context) error {
	if err := n.services.Source.Recover(); err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	if err := n.services.Storage.UpgradeGrants(); err != nil {
		n.log.Warn("cannot upgrade the grants of an earlier release", "err", err)
	}
	if err := n.services.Policies.UpgradeTrust(); err != nil {
		n.log.Warn("cannot keep the holders of an earlier release", "err", err)
	}
	if err := n.services.Clock.Save(); err != nil {
		n.log.Warn("cannot store the time of the start", "err", err)
	}
	n.pools.Scan(ctx)
	g, ctx := errgroup.WithContext(ctx)
	netCtx, closeNet := context.WithCancel(context.WithoutCancel(ctx))
	defer closeNet()
	g.Go(func() error { return n.net.Run(netCtx) })
	g.Go(func() error {
		defer closeNet() // close the network last so that services can notify peers
		return n.work(ctx)
	})
	defer func() { // after the last run has ended
		if err := n.services.Traffic.Flush(ctx); err != nil {
			n.log.Warn("totals not stored", "err", err)
		}
		if err := n.services.Vaults.Close(); err != nil {
			n.log.Warn("vaults not closed", "err", err)
		}
	}()
	if err := n.awaitServices(ctx, g.Wait); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// work runs every service except the network endpoint until ctx is done.
func (n *Node) work(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, part := range []func(context.Context) error{
		n.pools.KeepWatched, n.peers.Gossip.Run, n.peers.WatchPeers, n.announce, n.services.Source.Schedule, n.flushLoop,
		n.services.Operations.Run, n.services.VaultJobs.Run, n.peers.ReverseNATLinks, n.peers.AnnounceWebURL, n.gateways.Run,
		n.periodic(monitor.Interval, "conditions", n.services.Monitor.Poll), n.services.Monitor.FollowChanges, n.services.Inventory.Watch,
		n.periodic(policy.Interval, "policies", n.services.Policies.Reconcile), n.services.Policies.FollowDrains,
		n.periodic(10*time.Second, "failovers", n.services.Tasks.ResumeSuperseded),
		n.periodic(policy.Interval, "relays", n.services.Tasks.FollowParts),
		n.periodic(time.Minute, "takebacks", n.services.Tasks.FinishTakeBacks),
		n.atOnceAndPeriodic(time.Minute, "rollbacks", n.services.Recovery.ResumeReversions),
		n.periodic(time.Minute, "successors", n.services.Recovery.AdmitSuccessors),
		n.periodic(time.Minute, "setups", n.services.Recovery.SaveSetups),
		n.periodic(hosting.ExpireInterval, "guests", n.services.Hosting.Expire),
		n.periodic(time.Minute, "state", n.store.Compact),
		n.periodic(api.LagInterval, "lags", n.services.Monitor.NoteLags),
		n.periodic(time.Minute, "alerts", n.alerts.Tell),
		n.periodic(time.Minute, "verification", n.services.Verify.StartDue),
		n.periodic(time.Minute, "guard", n.services.Guard.CatchUp),
		n.periodic(time.Minute, "space", n.services.Space.PlanReliefs), n.services.Space.ServeRecent,
		n.periodic(traffic.FlushInterval, "totals", n.services.Traffic.Flush),
		n.periodic(time.Hour, "history", func(context.Context) error { return n.store.TrimRuns(runsKept) }),
	} {
		g.Go(func() error { return part(ctx) })
	}
	g.Go(func() error { return n.members.Run(ctx, n.net) })
	if n.host.Socket != nil {
		g.Go(func() error { return n.control.Serve(ctx, n.host.Socket) })
		g.Go(func() error { return n.web.Run(ctx) })
		g.Go(func() error { return n.metrics.Serve(ctx, n.cfg.Metrics, n.log) })
	}
	return g.Wait()
}

// periodic returns a service that calls do once per interval. It logs errors and keeps running.
func (n *Node) periodic(interval time.Duration, what string, do func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		return every(ctx, interval, func() {
			if err := do(ctx); err != nil && ctx.Err() == nil {
				n.log.Error("periodic job failed", "what", what, "err", err)
			}
		})
	}
}

// atOnceAndPeriodic is like periodic, but does not wait for the first interval.
func (n *Node) atOnceAndPeriodic(interval time.Duration, what string, do func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := do(ctx); err != nil && ctx.Err() == nil {
			n.log.Error("periodic job failed", "what", what, "err", err)
		}
		return n.periodic(interval, what, do)(ctx)
	}
}

// every calls do once per interval. It returns nil when ctx is done.
func every(ctx context.Context, interval time.Duration, do func()) error {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			do()
		}
	}
}

// now returns the wall-clock time in UTC. Every time that a service stores, sends or shows comes from it.
func (n *Node) now() time.Time { return n.host.Clock().UTC() }

// wakeUp asks the scheduler to re-evaluate its tasks. It never blocks.
func (n *Node) wakeUp() {
	select {
	case n.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

func (n *Node) name() string { return *n.currentName.Load() }

func (n *Node) setName(name string) { n.currentName.Store(&name) }

// hostOf returns the IP address in listen, or the zero Addr if listen names no specific address.
func hostOf(listen string) netip.Addr {
	if at, err := netip.ParseAddrPort(listen); err == nil && !at.Addr().IsUnspecified() {
		return at.Addr()
	}
	return netip.Addr{}
}

// heartbeats records whether the scheduler and the peer watcher have each completed an iteration.
type heartbeats struct{ schedule, peers atomic.Bool }

// heartbeat records an iteration of loop and calls Config.Alive once both loops have made progress since
// the previous report. A watchdog can therefore restart the daemon if either loop hangs.
func (n *Node) heartbeat(loop *atomic.Bool) {
	loop.Store(true)
	if n.cfg.Alive == nil || !n.heartbeats.schedule.Load() || !n.heartbeats.peers.Load() {
		return
	}
	n.heartbeats.schedule.Store(false)
	n.heartbeats.peers.Store(false)
	online, others := 0, n.peers.Others()
	for _, m := range others {
		if n.peers.Get(m.ID).Online {
			online++
		}
	}
	n.cfg.Alive(fmt.Sprintf("%s: %d runs, %d of %d other appliances online",
		n.name(), len(n.runs.All()), online, len(others)))
}

// referencedPools returns the file systems that tasks and grants refer to.
func (n *Node) referencedPools() (meant []pools.Meant) {
	err := n.store.View(func(tx *state.Tx) error {
		tasks, err := tx.Tasks()
		for _, t := range tasks {
			if t.Phase != task.Archived {
				meant = append(meant, pools.Meant{Name: t.PoolName, ID: t.Pool})
			}
		}
		grants, grantsErr := tx.Grants()
		for _, g := range grants {
			meant = append(meant, pools.Meant{Name: g.PoolName, ID: g.Pool})
		}
		return errors.Join(err, grantsErr)
	})
	if err != nil {
		n.log.Error("cannot read tasks and grants", "err", err)
	}
	return meant
}
