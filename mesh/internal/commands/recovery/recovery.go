// Package recovery turns snapshots back into shares, new or in place, and moves shares between appliances. It also
// deletes replicas that are no longer needed. It never modifies a received snapshot.
package recovery

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/files/browse"
	"btrmesh/mesh/internal/commands/pooladmin"
	"btrmesh/mesh/internal/commands/tasks"
	"btrmesh/mesh/internal/facts/catalog"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/mesh/internal/replication/places"
	"btrmesh/mesh/internal/replication/source"
	"btrmesh/mesh/internal/replication/vaultjobs"
	"btrmesh/mesh/internal/support/contact"
	"btrmesh/mesh/internal/support/operation"
	membership "btrmesh/mesh/member"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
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

	Keys     shares.Keys
	Rockstor bool // it manages the shares of this machine

	Inventory  *inventory.Service
	Operations *operation.Set
	VaultJobs  *vaultjobs.Service
	Holders    *places.Service
	Source     *source.Service
	Tasks      *tasks.Service
	Storage    *pooladmin.Service
	// Trusts reports whether the owner consents to copies on another member.
	Trusts func(member certs.ID) (bool, error)
	// Files opens a replica for reading single files, until release is called.
	Files func(ctx context.Context, c inventory.Copy) (location browse.Location, release func())
	// NoteUnreadable records damage that a read has found.
	NoteUnreadable func(context.Context, catalog.Unreadable)
}

// Service is safe for concurrent use.
type Service struct {
	Deps

	reverting operation.Turns // see takeTurn
	attempted sync.Map        // by the UUID of each subvolume that this daemon has tried to revert: the error, if that has stopped
	replacing operation.Turns // by the zero UUID
	saving    operation.Turns // by pool; see SaveSetups
	setups    sync.Map        // by the UUID of a pool: the setup that it has, as a string
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }
