// Package services builds the services of an appliance and connects them.
package services

import (
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/memory"
	"btrmesh/internal/stall"
	"btrmesh/mesh/cluster/contact"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/owner"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/convert"
	"btrmesh/mesh/commands/failover"
	"btrmesh/mesh/commands/files"
	"btrmesh/mesh/commands/gateways"
	"btrmesh/mesh/commands/hosting"
	"btrmesh/mesh/commands/manifest"
	"btrmesh/mesh/commands/newdisk"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/commands/pooladmin"
	"btrmesh/mesh/commands/recovery"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/commands/rollback"
	"btrmesh/mesh/commands/roster"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/commands/space"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/commands/tidy"
	"btrmesh/mesh/commands/verify"
	"btrmesh/mesh/core/clock"
	"btrmesh/mesh/core/hook"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/carried"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/progress"
	"btrmesh/mesh/facts/traffic"
	"btrmesh/mesh/replication/backfill"
	"btrmesh/mesh/replication/guard"
	"btrmesh/mesh/replication/places"
	"btrmesh/mesh/replication/source"
	"btrmesh/mesh/replication/target"
	"btrmesh/mesh/replication/thinning"
	"btrmesh/mesh/replication/vaultjobs"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/mesh/text/apiview"
	"btrmesh/mesh/text/doctor"
	"btrmesh/mesh/text/warning"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
	"btrmesh/vault/s3"
)

// Appliance holds the components that exist before any service. Each service receives only those that it
// lists in its Deps.
type Appliance struct {
	Me            certs.ID
	Identity      *certs.Identity
	Name          func() string
	SetName       func(string)
	Build         string    // version of the program
	Started       time.Time // a monotonic reading
	StreamVersion uint32    // newest send stream of this kernel
	Machine       warning.Config

	Store    *state.Store
	Pools    *pools.Set
	Runs     *runs.Set
	Steps    *runs.Steps
	Fresh    *runs.Fresh
	Limits   *runs.Limits
	Memory   *memory.Budget
	Members  *membership.Registry
	Peers    *peers.Set
	Net      *stream.Endpoint
	Gateways *gateways.Service
	Hooks    hook.Set
	Settings carried.Host
	Log      *slog.Logger

	DialBucket s3.Dialer // nil outside simulations

	Now  func() time.Time      // the wall clock, in UTC and without a monotonic reading
	Zone func() *time.Location // the time zone of schedules and retention

	// See source.Deps.
	WakeUp  func()
	Wake    <-chan struct{}
	Offer   func(context.Context, certs.ID, wire.Offer) (*stream.Outbound, wire.Have, source.Leave, error)
	Ended   func(context.Context, *runs.Run)
	Planned func()
}

// Set is the services of one appliance.
type Set struct {
	Clock      *clock.Watch
	Catalog    *catalog.Catalog
	Contact    *contact.Service
	Owner      *owner.Service
	Inventory  *inventory.Service
	Operations *operation.Set
	Guard      *guard.Service
	Vaults     *vaultpool.Set
	VaultJobs  *vaultjobs.Service
	Source     *source.Service
	Target     *target.Service
	Holders    *places.Service
	View       *apiview.Service
	Warnings   *warning.Service
	Snapshots  *snapshots.Service
	Tasks      *tasks.Service
	Policies   *policy.Service
	Verify     *verify.Service
	Restores   *restore.Service
	Reverts    *revert.Service
	Rollbacks  *rollback.Service
	Recovery   *recovery.Service
	Failover   *failover.Service
	NewDisk    *newdisk.Service
	Tidy       *tidy.Service
	Files      *files.Service
	Doctor     *doctor.Service
	Roster     *roster.Service
	Storage    *pooladmin.Service
	Space      *space.Service
	Apply      *manifest.Service
	Progress   *progress.Service
	Traffic    *traffic.Service
	Gateways   *gateways.Service
	Hosting    *hosting.Service

	Conversions *convert.Service
}

// New builds the services, each after those that it depends on. It does no I/O.
func New(a Appliance) *Set {
	placing := new(atomic.Bool)
	gate := new(target.Gate)
	expected := new(target.Expected)

	s := &Set{Operations: operation.NewSet(a.Now), Traffic: traffic.New(traffic.Deps{Store: a.Store, Log: a.Log}), Gateways: a.Gateways}
	s.Clock = clock.New(clock.Deps{Store: a.Store, Log: a.Log, Now: a.Now})
	s.Catalog = catalog.New(catalog.Deps{Store: a.Store, Log: a.Log, Clock: s.Clock.Read})
	s.Contact = contact.New(contact.Deps{
		Me: a.Me, Name: a.Name, Build: a.Build, Store: a.Store, Pools: a.Pools, Members: a.Members, Peers: a.Peers, Net: a.Net,
		Now: a.Now,
	})
	s.Owner = owner.New(owner.Deps{
		Identity: a.Identity, Name: a.Name, Store: a.Store, Peers: a.Peers, Net: a.Net, Contact: s.Contact, Log: a.Log, Now: a.Now,
		Replace: func(ctx context.Context, lost, successor state.Peer) error {
			_, err := s.Recovery.Replace(ctx, lost, successor, false) // it is built later
			return err
		},
	})
	s.Inventory = inventory.New(inventory.Deps{
		Catalog: s.Catalog, Clock: s.Clock, Keys: a.Machine.Keys, StateDir: a.Machine.StateDir, Runs: a.Runs, Steps: a.Steps,
		Me: a.Me, Name: a.Name, Store: a.Store, Pools: a.Pools, Fresh: a.Fresh, Members: a.Members, Peers: a.Peers, Net: a.Net,
		Contact: s.Contact, Log: a.Log, Now: a.Now, Rockstor: a.Machine.Rockstor,
		InheritedTasks: func(pool string) []inventory.Task { return s.Vaults.InheritedTasks(pool) }, // it is built later
	})
	s.Guard = guard.New(guard.Deps{
		Pools: a.Pools, Catalog: s.Catalog, Log: a.Log, Now: a.Now, Inventory: s.Inventory,
	})
	mountAt := func(path string) *stall.Mount { return a.Pools.Mounts.At(path) }
	s.Vaults = vaultpool.New(vaultpool.Deps{
		Zone: a.Zone,
		Me:   a.Me, Name: a.Name, Build: a.Build, Dir: filepath.Join(a.Machine.StateDir, "vaults"), Log: a.Log, Now: a.Now, Changed: a.WakeUp,
		Dial: a.DialBucket, DialHost: a.Net.DialHost, MountAt: mountAt, Memory: a.Memory,
		IsReserved: func(name string, vault btrfs.UUID) (bool, error) { return s.VaultJobs.IsReserved(name, vault) }, // it is built later
	})
	s.VaultJobs = vaultjobs.New(vaultjobs.Deps{
		Me: a.Me, Name: a.Name, Store: a.Store, Pools: a.Pools, Catalog: s.Catalog, Fresh: a.Fresh, Limits: a.Limits, Log: a.Log, Now: a.Now,
		WakeUp: a.WakeUp, Vaults: s.Vaults, Guard: s.Guard, Inventory: s.Inventory, Operations: s.Operations, Settings: a.Settings,
		Retry: func(task string) error { return s.Source.Retry(task) }, // it is built later
		IsAppliance: func(name string) bool {
			return name == a.Name() || slices.ContainsFunc(a.Peers.Others(), func(m certs.Member) bool { return m.Name == name })
		},
	})
	s.Hosting = hosting.New(hosting.Deps{
		Me: a.Me, Store: a.Store, Log: a.Log, Now: a.Now, Clock: s.Clock.Read, CheckDirectory: s.VaultJobs.CheckGuestDirectory,
		Changed: a.Gateways.Refresh, MountAt: mountAt,
	})
	forecast := func(ctx context.Context, holder certs.ID, q thinning.Question) (thinning.Forecast, error) {
		return s.Holders.Forecast(ctx, holder, q) // it is built later
	}
	s.Source = source.New(source.Deps{
		Me: a.Me, Name: a.Name, StreamVersion: a.StreamVersion, Store: a.Store, Pools: a.Pools, Catalog: s.Catalog, Runs: a.Runs,
		Steps: a.Steps, Fresh: a.Fresh, Limits: a.Limits, Members: a.Members, Peers: a.Peers, Contact: s.Contact, Log: a.Log,
		WakeUp: a.WakeUp, Now: a.Now, Zone: a.Zone, Placing: placing, Inventory: s.Inventory, Hooks: a.Hooks, Offer: a.Offer,
		Ended: a.Ended, Planned: a.Planned, Wake: a.Wake, VaultJobs: s.VaultJobs, Guard: s.Guard, Forecast: forecast,
		Keys: a.Machine.Keys,
	})
	s.Target = target.New(target.Deps{
		Me: a.Me, Name: a.Name, Started: a.Started, StreamVersion: a.StreamVersion, Store: a.Store, Pools: a.Pools,
		Catalog: s.Catalog, Runs: a.Runs, Fresh: a.Fresh, Members: a.Members, Peers: a.Peers, Net: a.Net, Log: a.Log, Now: a.Now,
		Expected: expected, Guard: s.Guard, Gate: gate, Inventory: s.Inventory, Ended: a.Ended,
		Inherited: func() { s.Verify.NoteInherited() }, // it is built later
	})
	s.Holders = places.New(places.Deps{
		Limits: a.Limits, StartReturn: s.Source.StartReturn, ForecastInPool: s.Target.Forecast, ForecastInVault: s.VaultJobs.Forecast,
		Me: a.Me, Name: a.Name, Store: a.Store, Pools: a.Pools, Runs: a.Runs, Peers: a.Peers, Net: a.Net, Contact: s.Contact,
		Log: a.Log, Now: a.Now, Inventory: s.Inventory, Expected: expected, Catalog: s.Catalog, Vaults: s.Vaults,
	})
	s.Progress = progress.New(progress.Deps{
		Store: a.Store, Pools: a.Pools, Catalog: s.Catalog, Runs: a.Runs, Steps: a.Steps, Limits: a.Limits, Log: a.Log,
	})
	s.View = apiview.New(apiview.Deps{
		Me: a.Me, Name: a.Name, Build: a.Build, Started: a.Started, Store: a.Store, Runs: a.Runs, Steps: a.Steps, Fresh: a.Fresh,
		Limits: a.Limits, Members: a.Members, Peers: a.Peers, Net: a.Net, Log: a.Log, Now: a.Now, Zone: a.Zone, Inventory: s.Inventory,
		Pools: a.Pools, Vaults: s.Vaults, Progress: s.Progress,
	})
	s.Snapshots = snapshots.New(snapshots.Deps{
		Me: a.Me, Name: a.Name, Store: a.Store, Pools: a.Pools, Catalog: s.Catalog, Members: a.Members, Peers: a.Peers,
		Contact: s.Contact, Log: a.Log, Now: a.Now, Zone: a.Zone, Inventory: s.Inventory,
		Capture: s.Source.Capture, CaptureAnew: s.Source.CaptureAnew, Send: s.Source.SendWithParts, Forecast: forecast,
		RequestRuns: s.Source.RequestWithParts,
	})
	s.Tasks = tasks.New(tasks.Deps{
		Me: a.Me, Name: a.Name, Store: a.Store, Pools: a.Pools, Catalog: s.Catalog, Runs: a.Runs, Steps: a.Steps, Fresh: a.Fresh,
		Members: a.Members, Peers: a.Peers, Contact: s.Contact, Log: a.Log, WakeUp: a.WakeUp, Now: a.Now, Zone: a.Zone,
		Inventory: s.Inventory, Snapshots: s.Snapshots, Preview: s.Source.Preview, Question: s.VaultJobs.Question, Keys: a.Machine.Keys,
		RequestRound:     s.Source.RequestRound,
		VaultOutage:      s.VaultJobs.Outage,
		MayTakeBack:      s.Source.MayTakeBack,
		ReversionStopped: func(share btrfs.UUID) error { return s.Reverts.Stopped(share) }, // it is built later
	})
	s.Policies = policy.New(policy.Deps{
		Members: a.Members, Catalog: s.Catalog, Explain: s.View.Shortage, Keys: a.Machine.Keys,
		Me: a.Me, Name: a.Name, Started: a.Started, Store: a.Store, Pools: a.Pools, Peers: a.Peers, Contact: s.Contact,
		Log: a.Log, WakeUp: a.WakeUp, Now: a.Now, Placing: placing, Inventory: s.Inventory, Tasks: s.Tasks, Limits: a.Limits,
		Snapshots: s.Snapshots,
		Backfill: backfill.New(backfill.Deps{
			StreamVersion: a.StreamVersion, Store: a.Store, Pools: a.Pools, Catalog: s.Catalog, Limits: a.Limits, Contact: s.Contact,
			Holders: s.Holders, Log: a.Log, Now: a.Now, Zone: a.Zone, Offer: a.Offer,
		}),
	})
	s.Space = space.New(space.Deps{
		Me: a.Me, Name: a.Name, Store: a.Store, Pools: a.Pools, Catalog: s.Catalog, Runs: a.Runs, Peers: a.Peers, Contact: s.Contact,
		Log: a.Log, WakeUp: a.WakeUp, Now: a.Now, Inventory: s.Inventory, Operations: s.Operations, Policies: s.Policies, Target: s.Target,
	})
	noteUnreadable := func(ctx context.Context, found catalog.Unreadable) { s.Verify.NoteUnreadable(ctx, found) } // it is built later
	recreate := func(ctx context.Context, t state.Task, snapshot string, allowMissing bool) (int64, error) {
		return s.Restores.Recreate(ctx, t, snapshot, allowMissing) // likewise
	}
	s.Files = files.New(files.Deps{
		Limits: a.Limits, Log: a.Log,
		Me: a.Me, Name: a.Name, Catalog: s.Catalog, Store: a.Store, Pools: a.Pools, Members: a.Members, Peers: a.Peers, Net: a.Net,
		Contact: s.Contact, Now: a.Now, Zone: a.Zone, Inventory: s.Inventory, MayRead: s.Holders.MayRead, Save: s.Snapshots.SaveForUndo,
		Vaults: s.Vaults, NoteUnreadable: noteUnreadable, Recreate: recreate, ReceiptDir: filepath.Join(a.Machine.StateDir, "restores"),
	})
	s.Storage = pooladmin.New(pooladmin.Deps{
		Me: a.Me, Store: a.Store, Pools: a.Pools, Runs: a.Runs, Log: a.Log, Now: a.Now, Inventory: s.Inventory, Source: s.Source,
	})
	s.Restores = restore.New(restore.Deps{
		Me: a.Me, Name: a.Name, Store: a.Store, Pools: a.Pools, Catalog: s.Catalog, Members: a.Members, Peers: a.Peers, Log: a.Log,
		Now: a.Now, Inventory: s.Inventory, Operations: s.Operations, Holders: s.Holders, Files: s.Files.Open, Tasks: s.Tasks,
		NoteUnreadable: noteUnreadable, Rockstor: a.Machine.Rockstor,
	})
	s.Reverts = revert.New(revert.Deps{
		Me: a.Me, Store: a.Store, Pools: a.Pools, Catalog: s.Catalog, Contact: s.Contact, Log: a.Log, Now: a.Now,
		Inventory: s.Inventory, Operations: s.Operations, Source: s.Source, Tasks: s.Tasks, Restores: s.Restores,
	})
	s.Conversions = convert.New(convert.Deps{
		Store: a.Store, Pools: a.Pools, Log: a.Log, Inventory: s.Inventory, Operations: s.Operations, Policies: s.Policies, Restores: s.Restores,
	})
	s.Warnings = warning.New(warning.Deps{
		Me: a.Me, Name: a.Name, Store: a.Store, Pools: a.Pools, Runs: a.Runs, Members: a.Members, Peers: a.Peers, Log: a.Log,
		WakeUp: a.WakeUp, Now: a.Now, Zone: a.Zone, Config: a.Machine, View: s.View, Guard: s.Guard, Space: s.Space, VaultJobs: s.VaultJobs,
		Gateways: a.Gateways, Hosting: s.Hosting, RequestRun: s.Source.RequestRun, Withheld: s.Policies.Withheld,
		Conversions: s.Conversions,
	})
	s.Rollbacks = rollback.New(rollback.Deps{
		Me: a.Me, Name: a.Name, Store: a.Store, Pools: a.Pools, Catalog: s.Catalog, Peers: a.Peers, Now: a.Now,
		Inventory: s.Inventory, Restores: s.Restores, Reverts: s.Reverts,
	})
	s.Recovery = recovery.New(recovery.Deps{
		Me: a.Me, Name: a.Name, Store: a.Store, Pools: a.Pools, Catalog: s.Catalog, Runs: a.Runs, Members: a.Members, Peers: a.Peers,
		Contact: s.Contact, Log: a.Log, WakeUp: a.WakeUp, Now: a.Now, Inventory: s.Inventory, Operations: s.Operations,
		Holders: s.Holders, Policies: s.Policies, Tasks: s.Tasks, Storage: s.Storage, VaultJobs: s.VaultJobs, Settings: a.Settings,
		Keys: a.Machine.Keys, Rockstor: a.Machine.Rockstor, Restores: s.Restores, Reverts: s.Reverts,
	})
	s.Failover = failover.New(failover.Deps{
		Me: a.Me, Name: a.Name, Store: a.Store, Pools: a.Pools, Catalog: s.Catalog, Runs: a.Runs, Members: a.Members, Peers: a.Peers,
		Contact: s.Contact, Log: a.Log, Now: a.Now, Inventory: s.Inventory, Holders: s.Holders, Source: s.Source, Tasks: s.Tasks,
		Storage: s.Storage, Keys: a.Machine.Keys, Rockstor: a.Machine.Rockstor, Restores: s.Restores, Reverts: s.Reverts,
		Recovery: s.Recovery, Net: a.Net, Guard: s.Guard, Zone: a.Zone,
	})
	s.NewDisk = newdisk.New(newdisk.Deps{
		Store: a.Store, Pools: a.Pools, Catalog: s.Catalog, Log: a.Log,
		Inventory: s.Inventory, Tasks: s.Tasks, Policies: s.Policies, Storage: s.Storage, Restores: s.Restores, Snapshots: s.Snapshots,
	})
	s.Tidy = tidy.New(tidy.Deps{
		Me: a.Me, Store: a.Store, Pools: a.Pools, Catalog: s.Catalog, Peers: a.Peers, Runs: a.Runs, Now: a.Now,
		Inventory: s.Inventory, Tasks: s.Tasks, Policies: s.Policies, Reverts: s.Reverts, Recovery: s.Recovery, Snapshots: s.Snapshots,
	})
	s.Verify = verify.New(verify.Deps{
		Limits: a.Limits, Restores: s.Restores, Holders: s.Holders,
		Me: a.Me, Store: a.Store, Pools: a.Pools, Catalog: s.Catalog, Runs: a.Runs, Peers: a.Peers, Net: a.Net,
		Contact: s.Contact, Log: a.Log, Now: a.Now, Inventory: s.Inventory, Operations: s.Operations, Gate: gate, Vaults: s.Vaults,
	})
	s.Doctor = doctor.New(doctor.Deps{
		Build: a.Build, Limits: a.Limits, Peers: a.Peers, Net: a.Net, Contact: s.Contact, View: s.View, VaultJobs: s.VaultJobs,
	})
	s.Roster = roster.New(roster.Deps{
		Me: a.Me, Name: a.Name, SetName: a.SetName, Store: a.Store, Runs: a.Runs, Limits: a.Limits,
		Members: a.Members, Peers: a.Peers, Net: a.Net, Log: a.Log, Now: a.Now, Inventory: s.Inventory,
	})
	s.Apply = manifest.New(manifest.Deps{
		Me: a.Me, Store: a.Store, Members: a.Members, Peers: a.Peers, Contact: s.Contact, Now: a.Now,
		Storage: s.Storage, Tasks: s.Tasks, Policies: s.Policies, Snapshots: s.Snapshots,
	})
	return s
}
