// Package revert gives a live share the state of a snapshot, in place.
//
//	Plan.Match      matches the chosen snapshots with the live subvolumes
//	Staging.Stage   brings the snapshots into the pool and checks that the change can succeed
//	Service.Begin   pins the present state and records the reversion; no file changes before that
//	Service.Finish  carries it out, as Service.Resume does after a crash
//
// Rollback and failback work in place, because a swap would leave mounts, exports and quota groups on the old data. One record,
// model.Reversion, covers all parts of a share. It follows the pin of the present state, and no snapshot is taken for a run
// until it is finished. Each attempt pins the share and plans from that snapshot, so repeating it resumes. The next run names
// the restored snapshot as a clone source.
//
// The rollback of a folder is a reversion with Folder set. It pairs inodes only by name, and has its own record.
// The share's snapshots do not carry it, so it reverses no alarm. Only the source knows which files it
// rejected.
//
// A revert destroys only saved content. It holds a lease on a file while it compares the file with the pinned snapshot and
// overwrites or unlinks it. Leases also find writers, because /proc does not show those in the kernel.
package revert

import (
	"log/slog"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/source"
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
