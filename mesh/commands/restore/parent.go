package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
	"btrmesh/state"
)

// HoldParent makes a task hold a snapshot that its replica has, and reports whether there is one. If that
// replica is behind, another holder sends such a snapshot as an increment.
func (x Fetcher) HoldParent(ctx context.Context, replica *Shelf, task string) (bool, error) {
	f := x.Finder
	local, err := x.Catalog.In(x.Pool).SourceSnapshots(ctx)
	if err != nil {
		return false, fmt.Errorf("list the snapshots in pool %s: %w", x.Pool.Name, err)
	}
	for _, wanted := range slices.Backward(f.Records(replica)) {
		if !wanted.IsUnmodified() {
			continue
		}
		if i := slices.IndexFunc(local, func(e catalog.Entry) bool { return e.Origin == wanted.Origin }); i >= 0 {
			return true, x.Pool.HoldSnapshot(ctx, local[i].Source, task)
		}
		copies := seq.Filter(f.copiesOf(wanted.Origin), func(c StoredCopy) bool {
			isInOtherReplica := c.Shelf != nil && c.Shelf != replica
			return c.isIntact() && !c.IsFiltered() && isInOtherReplica && hasParentFor(c.Shelf, local)
		})
		err := x.Obtain(ctx, copies, AsIncrement, func(c StoredCopy, subvolume receive.Received) error {
			_, err := x.Hold(ctx, c, subvolume, task)
			return err
		})
		if !errors.Is(err, ErrNoIntactCopy) {
			return err == nil, err
		}
	}
	return false, nil
}

// hasParentFor reports whether a replica has one of the local snapshots, so that it can send another as an increment.
func hasParentFor(at *Shelf, local []catalog.Entry) bool {
	return slices.ContainsFunc(at.Snapshots, func(s places.Snapshot) bool {
		return slices.ContainsFunc(local, func(e catalog.Entry) bool { return e.Origin == s.Origin })
	})
}

// ContinueReplicas prepares the next runs of a lost share that is about to get its own name again. The restore
// fetched one snapshot, which the other targets may lack.
//
// The share matters more, so a failure is only logged. The task's next run then asks for a full send.
func (x Fetcher) ContinueReplicas(ctx context.Context, subvolumes []Placed) []finding.Notice {
	var notices []finding.Notice
	for _, one := range subvolumes {
		if one.MadeFrom.IsZero() { // see NotAnAncestor
			continue
		}
		for _, t := range x.Finder.TasksOf(one.Snapshot) {
			isFull, err := x.continueReplica(ctx, t)
			if err != nil {
				x.Log.Warn("no parent provided", "task", t.Name, "err", err)
			} else if isFull {
				notices = append(notices, finding.Of(finding.NoCommonSnapshot{Task: t.Name}))
			}
		}
	}
	return notices
}

// continueReplica gives t a parent for its next run, or else requests a full run.
func (x Fetcher) continueReplica(ctx context.Context, t state.Task) (isFull bool, err error) {
	i := slices.IndexFunc(x.Finder.Shelves, func(s *Shelf) bool { return s.IsWrittenBy(t) })
	if i < 0 || !t.Enabled || model.IsVault(t.TargetPool) { // a vault needs no parent
		return false, nil
	}
	replica := x.Finder.Shelves[i]
	isListed := len(x.Finder.load(replica)) > 0 && len(replica.gaps) == 0
	if !isListed || replica.Copy.State != inventory.Intact { // a full run would also pass over a modification
		return false, nil
	}
	hasParent, err := x.HoldParent(ctx, replica, t.Name)
	if err != nil || hasParent {
		return false, err
	}
	return true, x.Tasks.RequestFull(t.Name)
}
