// Package restore finds, chooses and fetches the snapshots of a share, and creates new shares from them.
// It never modifies a received snapshot.
//
// Every restore of a share is an Order. It chooses the snapshots and describes them as a Plan, and Fetcher.Obtain tries their
// copies. Commands differ only in the history that they choose from and in the last step: publish, revert or discard. A new
// rule belongs in findings.go, and its condition in TestPlan_EveryCommandWithEveryCondition.
//
// The API calls Service.RestoreTask, Service.RestoreReplica and their tests. The other commands use the steps:
//
//	Finder          knows the copies, with one Shelf for each replica
//	Order.Choose    selects the snapshots of the share and its parts
//	Order.Prepare   also checks that Choice, and describes it for dry runs, prompts, pages and results
//	Fetcher.Obtain  brings one snapshot into the pool, from the best copy that works
//	Order.Assemble  creates a new share; package revert changes a live one instead
package restore

import (
	"context"
	"log/slog"
	"time"

	"btrmesh/certs"
	"btrmesh/files/browse"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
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
