// Package failover moves shares between appliances: handover, promotion, failover, failback and their undoing.
package failover

import (
	"log/slog"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/internal/commands/pooladmin"
	"btrmesh/mesh/internal/commands/recovery"
	"btrmesh/mesh/internal/commands/restore"
	"btrmesh/mesh/internal/commands/revert"
	"btrmesh/mesh/internal/commands/tasks"
	"btrmesh/mesh/internal/facts/catalog"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/mesh/internal/replication/places"
	"btrmesh/mesh/internal/replication/source"
	"btrmesh/mesh/internal/support/contact"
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
	Now     func() time.Time // the wall clock

	Keys     shares.Keys
	Rockstor bool // it manages the shares of this machine

	Inventory *inventory.Service
	Holders   *places.Service
	Source    *source.Service
	Tasks     *tasks.Service
	Storage   *pooladmin.Service
	Restores  *restore.Service
	Reverts   *revert.Service
	Recovery  *recovery.Service
}

// Service is safe for concurrent use.
type Service struct {
	Deps
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }
