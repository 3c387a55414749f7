// Package restore finds, chooses and fetches the snapshots of a share, and creates new shares from them.
package restore

import (
	"context"
	"log/slog"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/files/browse"
	"btrmesh/mesh/internal/commands/tasks"
	"btrmesh/mesh/internal/facts/catalog"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/replication/places"
	"btrmesh/mesh/internal/support/operation"
	membership "btrmesh/mesh/member"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Name    func() string
	Store   *state.Store
	Pools   *pools.Set
	Catalog *catalog.Catalog
	Members *membership.Registry
	Peers   *peers.Set
	Log     *slog.Logger
	Now     func() time.Time // the wall clock

	Rockstor bool // it manages the shares of this machine

	Inventory  *inventory.Service
	Operations *operation.Set
	Holders    *places.Service
	Tasks      *tasks.Service
	// Files opens a replica for reading single files, until release is called.
	Files func(ctx context.Context, c inventory.Copy) (location browse.Location, release func())
	// NoteUnreadable records damage that a read has found.
	NoteUnreadable func(context.Context, catalog.Unreadable)
}

// Service is safe for concurrent use.
type Service struct {
	Deps
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }
