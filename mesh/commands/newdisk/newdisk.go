// Package newdisk continues the history of shares that the owner has copied to a new disk with other tools.
//
// Such a copy has no relation to its original that btrfs knows of. The owner declares one, and a comparison with the newest
// snapshot decides whether the copy supersedes it. The result is the record that a restore would leave.
package newdisk

import (
	"context"
	"fmt"
	"log/slog"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/commands/pooladmin"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/loss"
	"btrmesh/state"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Store   *state.Store
	Pools   *pools.Set
	Catalog *catalog.Catalog
	Log     *slog.Logger

	Inventory *inventory.Service
	Tasks     *tasks.Service
	Policies  *policy.Service
	Storage   *pooladmin.Service
	Restores  *restore.Service
	Snapshots *snapshots.Service
}

// Service is safe for concurrent use.
type Service struct{ Deps }

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }

// Move is the result of Continue.
type Move struct {
	pooladmin.Adoption
	Shares []Copy // outer before nested; none if all have continued already
	Places []Resend
	Loss   loss.Account // of the snapshots on the former disk
}

// Continue adopts the disk of a pool, if necessary, and makes the subvolumes on it continue the shares of the same names.
// Repeating it completes an interrupted call, and takes up the shares that have been copied since.
func (svc *Service) Continue(ctx context.Context, v pools.View, dry bool) (Move, error) {
	move, err := svc.plan(ctx, v)
	if err != nil || dry {
		return move, err
	}
	if move.Adoption, err = svc.Storage.Adopt(ctx, v, false); err != nil {
		return Move{}, err
	}
	pool, leave, err := svc.Pools.Writable(ctx, move.Disk.UUID, v.Name)
	if err != nil {
		return Move{}, err
	}
	defer leave()
	defer svc.Inventory.Expire()
	for _, c := range move.Shares {
		if c.Obstacle != 0 || c.Newest.Origin.IsZero() {
			continue
		}
		if err := svc.Catalog.In(pool).NoteRestore(c.subvolume.UUID, c.restoration()); err != nil {
			return Move{}, fmt.Errorf("continue %s: %w", c.Name, err)
		}
	}
	return move, svc.Tasks.Continue(continuations(move.Shares))
}

// restoration returns the record of where c branches off the history. If c lacks files, it starts before the newest
// snapshot, so that the places keep that one until the owner gives it up.
func (c Copy) restoration() model.Restoration {
	start := c.Newest
	if c.Lacks.Count > 0 {
		start = model.Snapshot{Share: start.Share, Provenance: start.Provenance}
		start.Provenance.Sequence = max(start.Provenance.Sequence, 1) - 1
	}
	return model.Restoration{
		ID: c.Newest.ShareID(), Of: c.Newest.Share, Lineage: c.Newest.Lineage, Forks: model.ForksOfRestore(start, nil), Promoted: true,
	}
}

// continuations returns the changes to the tasks of the copies.
func continuations(copies []Copy) (all []tasks.Continuation) {
	for _, c := range copies {
		for _, r := range c.routes {
			all = append(all, tasks.Continuation{Task: r.task, Subvolume: c.subvolume, Lineage: r.lineage, NeedsFullRun: r.needsFullRun()})
		}
	}
	return all
}
