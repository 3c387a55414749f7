// Package recovery rebuilds an appliance from its copies, rehearses that, and passes on the replicas of a lost one.
// It also deletes replicas that are no longer needed.
//
// A recovery keeps no record of its own. It derives the remaining work from the places, the pools and the tasks that it has
// stored, disabled. Those tasks also keep a policy from copying another share under a lost name.
package recovery

import (
	"log/slog"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/cluster/contact"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/commands/pooladmin"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/carried"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/replication/places"
	"btrmesh/mesh/replication/vaultjobs"
	"btrmesh/state"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Name    func() string
	Store   *state.Store
	Pools   *pools.Set
	Catalog *catalog.Catalog
	Runs    *runs.Set
	Members *membership.Registry
	Peers   *peers.Set
	Contact *contact.Service
	Log     *slog.Logger
	WakeUp  func()           // makes the scheduler plan again
	Now     func() time.Time // the wall clock

	Settings carried.Host
	Keys     shares.Keys
	Rockstor bool // it manages the shares of this machine

	Inventory  *inventory.Service
	Operations *operation.Set
	VaultJobs  *vaultjobs.Service
	Holders    *places.Service
	Tasks      *tasks.Service
	Storage    *pooladmin.Service
	Restores   *restore.Service
	Reverts    *revert.Service
	Policies   *policy.Service
}

// Service is safe for concurrent use.
type Service struct {
	Deps

	replacing operation.Turns // by the zero UUID
	saving    operation.Turns // by pool; see SaveSetups
	setups    sync.Map        // by the UUID of a pool: the setup that it has, as a string
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }
