// Package target is the receiving side of replication. It checks an offer against
// the grants, commits the stream, and prunes the replica.
package target

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/guard"
	"btrmesh/mesh/replication/thinning"
	"btrmesh/state"
	"btrmesh/stream"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me            certs.ID
	Name          func() string
	Started       time.Time
	StreamVersion uint32 // newest send stream of this kernel
	Store         *state.Store
	Pools         *pools.Set
	Catalog       *catalog.Catalog
	Runs          *runs.Set
	Fresh         *runs.Fresh
	Members       *membership.Registry
	Peers         *peers.Set
	Net           *stream.Endpoint
	Log           *slog.Logger
	Now           func() time.Time // the wall clock

	Expected  *Expected
	Guard     *guard.Service
	Gate      *Gate
	Inventory *inventory.Service
	// Ended is called when a run is over, whatever its result.
	Ended func(context.Context, *runs.Run)
	// Inherited is called after a run has left data of another tool in a replica, and the guard has reviewed it.
	Inherited func()
}

// Service receives the runs of other appliances. It is safe for concurrent use.
type Service struct {
	Deps

	shortages thinning.Shortages
	postponed sync.Map // the keys are the inventory.ReplicaIDs that pruningOf has left to a run in progress

	thinTurns    operation.Turns // by pool
	replicaTurns operation.Turns // see takeTurn

	leftSources sync.Map // the keys are the certs.IDs from ForgetSource
	sourceLeft  chan struct{}
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d, sourceLeft: make(chan struct{}, 1)} }

// Expected is the set of replicas that restores are waiting for. Their sources
// may write them without a grant. The zero value is empty.
type Expected struct{ ids sync.Map }

// Add adds a replica and reports whether it was not in the set. A parent that is not zero is the only local snapshot
// on which its run may build.
func (e *Expected) Add(id inventory.ReplicaID, parent btrfs.Snapshot) bool {
	_, present := e.ids.LoadOrStore(id, parent)
	return !present
}

func (e *Expected) parentOf(id inventory.ReplicaID) btrfs.Snapshot {
	stored, _ := e.ids.Load(id)
	parent, _ := stored.(btrfs.Snapshot)
	return parent
}

// Remove removes a replica.
func (e *Expected) Remove(id inventory.ReplicaID) { e.ids.Delete(id) }

// Has reports whether a restore is waiting for a replica.
func (e *Expected) Has(id inventory.ReplicaID) bool {
	_, ok := e.ids.Load(id)
	return ok
}

func (r *receiving) isExpected() bool { return r.svc.Expected.Has(r.replicaID()) }

func (r *receiving) replicaID() inventory.ReplicaID {
	return inventory.ReplicaID{Source: r.in.Peer(), Holder: r.svc.Me, Pool: r.pool.UUID, Key: inventory.ReplicaKey(r.offer.Share)}
}
