// Package recovery turns snapshots back into shares, on either side of a task, and
// deletes replicas that are no longer needed. It never modifies a received snapshot.
package recovery

import (
	"context"
	"log/slog"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/browse"
	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/internal/contact"
	"btrmesh/mesh/internal/holder"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/operation"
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

	Inventory  *inventory.Service
	Operations *operation.Set
	Holders    *holder.Service
	// Trusts reports whether the owner consents to copies on another member.
	Trusts func(member certs.ID) (bool, error)
	// Files opens a replica for reading single files, until release is called.
	Files func(ctx context.Context, c inventory.Copy) (location browse.Location, release func())
}

// Service is safe for concurrent use.
type Service struct {
	Deps
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }
