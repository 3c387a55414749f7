// Package rollback decides to which snapshots a rollback or its undo returns some shares.
package rollback

import (
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/internal/commands/restore"
	"btrmesh/mesh/internal/commands/revert"
	"btrmesh/mesh/internal/facts/catalog"
	"btrmesh/mesh/internal/facts/inventory"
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
	Peers   *peers.Set
	Now     func() time.Time // the wall clock

	Inventory *inventory.Service
	Restores  *restore.Service
	Reverts   *revert.Service
}

// Service is safe for concurrent use.
type Service struct {
	Deps
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }
