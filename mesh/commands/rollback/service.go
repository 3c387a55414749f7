// Package rollback decides to which snapshots a rollback or its undo returns some shares.
// Package revert then changes them.
//
// An alarm bounds the start of a mass change between its pin and the next snapshot in that place. The tightest bound decides.
// No guard sees the files that change during a rollback, so the rollback counts them and stops on a mass change.
package rollback

import (
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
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
