// Package revert gives a live share the state of a snapshot, in place.
package revert

import (
	"log/slog"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/internal/commands/restore"
	"btrmesh/mesh/internal/commands/tasks"
	"btrmesh/mesh/internal/facts/catalog"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/replication/source"
	"btrmesh/mesh/internal/support/contact"
	"btrmesh/mesh/internal/support/operation"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Store   *state.Store
	Pools   *pools.Set
	Catalog *catalog.Catalog
	Contact *contact.Service
	Log     *slog.Logger
	Now     func() time.Time // the wall clock

	Inventory  *inventory.Service
	Operations *operation.Set
	Source     *source.Service
	Tasks      *tasks.Service
	Restores   *restore.Service
}

// Service is safe for concurrent use.
type Service struct {
	Deps

	reverting operation.Turns // see TakeTurn
	attempted sync.Map        // by the UUID of each subvolume that this daemon has tried to revert: the error, if that has stopped
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }
