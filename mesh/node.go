package mesh

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"net/netip"
	"path/filepath"
	"sync/atomic"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/memory"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/api"
	"btrmesh/mesh/api/metrics"
	"btrmesh/mesh/api/services"
	"btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/gateways"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/hook"
	"btrmesh/mesh/core/platform"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/carried"
	"btrmesh/mesh/web"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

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
		runs: runs.NewSet(), hooks: hook.Set{Dir: cfg.Hooks, Log: cfg.Log, Timeout: cfg.HookTimeout},
		wake: make(chan struct{}, 1),
	}
	n.fresh.Now = n.now
	n.limits = runs.NewLimits(n.localNow)
	rand.Read(n.instance[:])
	at, err := netip.ParseAddrPort(p.Conn.LocalAddr().String())
	if err != nil {
		return nil, err
	}
	n.peers = peers.New(peers.Config{
		Me: n.me, Name: n.name, Store: n.store, Log: n.log, Port: at.Port(), ListenHost: hostOf(cfg.Listen),
		Interfaces: p.Interfaces, Locate: p.Locate, Now: n.now,
		Came: func() {
			n.wakeUp()
			n.services.Owner.Wake()
		},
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
		Gateways: n.peers.GatewaysOf, Gateway: n.gateways.Server(), Guests: guests{n}, Owner: n.serveOwner,
		Handler: n, TCP: p.TCP, DialTCP: p.DialTCP, Log: cfg.Log,
	})
	if err != nil {
		return nil, err
	}
	n.net = endpoint
	n.peers.Connect(endpoint)
	n.gateways.Net = endpoint
	budget := memory.NewBudget()
	n.services = services.New(services.Appliance{
		Me: n.me, Name: n.name, SetName: n.setName, Build: cfg.Version, Started: n.started, StreamVersion: n.host.StreamVersion,
		Identity: p.Identity, Machine: n.machine(), Memory: budget,
		Store: n.store, Pools: n.pools, Runs: n.runs, Steps: &n.steps, Fresh: &n.fresh, Limits: n.limits,
		Members: n.members, Peers: n.peers, Net: n.net, Gateways: n.gateways, Hooks: n.hooks, Log: n.log, Now: n.now, Zone: cfg.Zone,
		Settings:   carried.Host{Config: cfg.File, Hooks: n.hooks, Alerts: func() *alert.Teller { return n.alerts }}, // it is built later
		DialBucket: p.DialBucket,
		WakeUp:     n.wakeUp, Wake: n.wake, Offer: n.offer, Ended: n.ended, Planned: func() { n.heartbeat(&n.heartbeats.schedule) },
	})
	n.services.Inventory.Load()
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
		n.services.Policies.Backfill.Sweep(ctx, pool)
	}
	n.pools.Meant = n.referencedPools
	n.pools.Targets = n.targetPools
	n.pools.Forgotten = n.services.Policies.ForgottenPools
	n.pools.Advise = n.services.Warnings.MissingPoolHints
	n.pools.Moved = n.wakeUp
	n.control = control.NewServer(control.Options{Appliance: n.name, Now: n.now, Log: cfg.Log})
	n.alerts = &alert.Teller{
		Config: cfg.Alerts, Appliance: n.name, Zone: cfg.Zone, Causes: n.services.Warnings.Problems,
		Stale: n.services.Warnings.Stale, Current: cfg.CurrentAlerts, Store: n.store, Log: cfg.Log, Now: n.now,
		Link: func() string { return n.web.RemoteURL() },
	}
	n.api = api.New(api.Engine{
		Me: n.me, KeyFile: filepath.Join(cfg.StateDir, keyName), Name: n.name, Build: cfg.Version, Started: n.started,
		Store: n.store, Pools: n.pools, Runs: n.runs, Steps: &n.steps, Limits: n.limits, Teller: n.alerts,
		Members: n.members, Peers: n.peers, Net: n.net, Events: n.events, Log: n.log, Now: n.now, Zone: cfg.Zone,
	}, n.services)
	n.alerts.Summarize = n.api.ReportSummary
	n.api.Routes(n.control)
	n.services.Owner.API = n.control.Forwarded()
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
		Announce: n.peers.SetWebURL, Memory: budget,
	})
	n.services.Owner.Pages = n.web.Forwarded()
	n.api.MoreOptions = n.web.Options()
	control.Handle(n.control, control.RouteWebLink, n.web.Link)
	control.Handle(n.control, control.RouteWebSetup, n.web.SetUp)
	control.Handle(n.control, control.RouteWebPassword, n.web.SetPassword)
	control.Handle(n.control, control.RouteWebListen, n.web.SetListen)
	return n, nil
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

// targetPools returns the local pools that enabled tasks send to.
func (n *Node) targetPools() (targets []pools.Target) {
	err := n.store.View(func(tx *state.Tx) error {
		tasks, err := tx.Tasks()
		if err != nil {
			return err
		}
		for _, t := range tasks {
			if !t.Enabled || t.Target != n.me {
				continue
			}
			replica, _, err := tx.Replica(n.me, t.TargetDisk, t.Replica())
			if err != nil {
				return err
			}
			targets = append(targets, pools.Target{Name: t.TargetPool, Disk: replica.Pool})
		}
		return nil
	})
	if err != nil {
		n.log.Error("cannot read tasks and replicas", "err", err)
	}
	return targets
}
