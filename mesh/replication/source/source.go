// Package source is the sending side of replication. A run asks the target what it
// holds, lets plan.Next decide, sends a snapshot, and prunes the local ones.
//
// A share is a tree of parts, and is snapshotted once for all places. Runs, backlogs and local tasks all call snapshotTree. It takes
// new snapshots only if the existing ones differ from the tree, misdescribe its parts, or cannot follow those on the target. An
// unchanged share therefore gets no new restore point.
//
// A first copy builds on a related share. The offer names snapshots of shares with a common ancestor, and the target accepts
// those in undamaged replicas of the same source. The kernel's stream is silently wrong if two siblings have inodes that
// look alike, so btrfs.Pool.CanBeParent decides between parent and clone source. The task never holds the relative. The same
// check applies when the only common snapshot is of a subvolume that the share has replaced.
//
// A run outlives its connection only if a gateway can provide another. It then makes its offer again, and resumes at the
// checkpoint.
package source

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/cluster/contact"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/hook"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/replication/guard"
	"btrmesh/mesh/replication/thinning"
	"btrmesh/mesh/replication/vaultjobs"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me            certs.ID
	Name          func() string
	StreamVersion uint32 // newest send stream of this kernel
	Store         *state.Store
	Pools         *pools.Set
	Catalog       *catalog.Catalog
	Runs          *runs.Set
	Steps         *runs.Steps
	Fresh         *runs.Fresh
	Limits        *runs.Limits
	Members       *membership.Registry
	Peers         *peers.Set
	Contact       *contact.Service
	Log           *slog.Logger
	WakeUp        func()           // makes the scheduler plan again
	Now           func() time.Time // the wall clock
	Zone          func() *time.Location
	Placing       *atomic.Bool // set while policies add tasks, whose first runs wait so that they start from one snapshot

	Inventory *inventory.Service
	VaultJobs *vaultjobs.Service
	Guard     *guard.Service
	Hooks     hook.Set
	Keys      shares.Keys
	// Offer opens a run with a target, which may be this appliance.
	Offer func(ctx context.Context, target certs.ID, o wire.Offer) (*stream.Outbound, wire.Have, Leave, error)
	// Ended is called when a run is over, whatever its result.
	Ended func(context.Context, *runs.Run)
	// Planned is called after each pass of the scheduler.
	Planned func()
	// Wake receives the signals of WakeUp.
	Wake <-chan struct{}
	// Forecast asks a full place what thinning would do.
	Forecast func(ctx context.Context, holder certs.ID, q thinning.Question) (thinning.Forecast, error)
}

// Service schedules and sends the tasks of an appliance.
type Service struct {
	Deps

	shareTurns operation.Turns // see takeTurns
	poolTurns  operation.Turns // see take
	holdTurns  operation.Turns // by task; see holdTurn
	frozen     sync.Map        // by task: the UUID of the subvolume that its handover has found without writers

	firstCopies firstCopies
	rounds      rounds
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }

// Recover schedules an early retry of the tasks with an unfinished run, as after a crash. The
// retry asks the target how that run ended.
func (svc *Service) Recover() error {
	open, err := svc.Runs.Interrupted(svc.Store, state.Send, "")
	if err != nil {
		return err
	}
	return svc.Store.Update(func(tx *state.Tx) error {
		var errs []error
		for _, rec := range open {
			errs = append(errs, tx.ChangeTask(rec.Task, func(t *state.Task) { *t = svc.moment().rescheduled(*t, state.Failed) }))
		}
		return errors.Join(errs...)
	})
}

// Leave frees the connection of a closed session. If the target is a local pool, it first waits until the
// target has reviewed and pruned the replica, or until ctx is done.
type Leave func(ctx context.Context)
