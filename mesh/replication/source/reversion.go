package source

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// While a share is being reverted in place, it is neither its old state nor its new one. No run or backlog takes
// a snapshot of it then. Snapshots are taken, and reversions begin, only with the turn of the pool.

// errReverting postpones a run.
var errReverting = problem.Errorf(problem.CodeShareInUse, "the share is being restored in place.")

// checkNotReverting returns errReverting if one of the shares has an unfinished reversion.
func (svc *Service) checkNotReverting(pool *pools.Pool, shares ...btrfs.Share) error {
	reversions, err := svc.Catalog.In(pool).Reversions()
	if err != nil {
		return fmt.Errorf("look for unfinished rollbacks: %w", err)
	}
	for _, share := range shares {
		if _, isPending := reversions.Pending(share.UUID); isPending {
			return errReverting
		}
	}
	return nil
}

// Subvolume is a live subvolume with the task that holds its snapshot.
type Subvolume struct {
	Share btrfs.Share
	Task  state.Task
}

// Save takes one snapshot of each subvolume, even during a reversion, and adds them to no backlog. The first subvolume encloses
// the others. Save pins the snapshots unless pin is zero, and calls then before any other snapshot can be taken in the pool.
//
// It records them only once they are pinned, so an interruption leaves none that looks like the snapshot of a run.
func (svc *Service) Save(
	ctx context.Context, pool *pools.Pool, subvolumes []Subvolume, pin model.Pin, then func([]btrfs.Snapshot) error,
) error {
	tr := make(tree, len(subvolumes))
	for i, s := range subvolumes {
		done, err := svc.holdTurn(ctx, s.Task.Name)
		if err != nil {
			return err
		}
		defer done()
		tr[i] = member{share: s.Share, tasks: []state.Task{s.Task}}
	}
	done, err := svc.takeTurns(ctx, tr.shares()...)
	if err != nil {
		return err
	}
	defer done()
	return svc.betweenHooks(ctx, tr[0].tasks[0], tr[0].share, func() error {
		done, err := svc.poolTurns.Take(ctx, pool.UUID)
		if err != nil {
			return err
		}
		defer done()
		jobs, err := svc.take(ctx, pool, tr, func(t state.Task) string { return t.Name }, nil) // an undo needs even unreadable files
		if err != nil {
			return err
		}
		var snapshots []btrfs.Snapshot
		var failures []error
		for _, job := range jobs {
			defer svc.Catalog.InUse.Acquire(job.Snapshot.UUID)()
			snapshots = append(snapshots, job.Snapshot)
			failures = append(failures, job.Err)
		}
		if err := errors.Join(failures...); err != nil {
			return err
		}
		if err := pinAll(svc.Catalog.In(pool), snapshots, pin); err != nil {
			return err
		}
		svc.record(ctx, pool, tr, jobs)
		return then(snapshots)
	})
}

// pinAll pins the snapshots of a share and its parts, which follow it. It ignores the zero pin.
func pinAll(pool *catalog.Pool, snapshots []btrfs.Snapshot, pin model.Pin) error {
	if pin.Kind == "" {
		return nil
	}
	for _, snap := range snapshots {
		if err := pool.AddPin(snap.UUID, pin); err != nil {
			return err
		}
		pin.UniqueWork = false // the share stands for its parts
	}
	return nil
}

// precedesTakeover reports whether a snapshot is from before the last failback, or failover in place, of its share. Even
// if that changed no file, only a later snapshot shows that the share has the work of the other appliance.
func (svc *Service) precedesTakeover(pool *pools.Pool, snap btrfs.Snapshot) (bool, error) {
	reversions, err := svc.Catalog.In(pool).Reversions()
	if err != nil {
		return false, err
	}
	last, found := reversions.LastChanging(snap.ShareUUID)
	if !found || !last.Kind.IsTakeover() {
		return false, nil
	}
	recorded, err := svc.Catalog.In(pool).ProvenanceOf(snap)
	if err != nil {
		return false, err
	}
	part, _ := last.Part(snap.ShareUUID)
	return recorded.Rollback != part.Rollback, nil
}

// givenUp returns the snapshots of the backlog whose work the last reversion has given up. That may be the state of an attack,
// whose alarm the rollback has closed.
func (s *sending) givenUp(snapshots ...btrfs.Snapshot) (origins []btrfs.UUID, _ error) {
	pool := s.svc.Catalog.In(s.pool)
	reversions, err := pool.Reversions()
	if err != nil {
		return nil, err
	}
	last, found := reversions.LastWriting(s.share.UUID)
	if !found {
		return nil, nil
	}
	for _, snap := range snapshots {
		if !catalog.InBacklog(snap, s.task.Name) {
			continue
		}
		recorded, err := pool.ProvenanceOf(snap)
		if err != nil {
			return nil, err
		}
		if last.Rollback.Declines(s.share.UUID, model.Snapshot{Origin: snap.Origin, Share: snap.ShareUUID, Provenance: recorded}) {
			origins = append(origins, snap.Origin)
		}
	}
	return origins, nil
}

// revertedTo returns the local copy of the snapshot that the share was last reverted to, if the target has that
// snapshot too. Otherwise it returns zero.
func (s *sending) revertedTo(ctx context.Context) (btrfs.Snapshot, error) {
	reversions, err := s.svc.Catalog.In(s.pool).Reversions()
	if err != nil {
		return btrfs.Snapshot{}, err
	}
	last, _ := reversions.LastWriting(s.share.UUID)
	i := slices.IndexFunc(s.here, func(snap btrfs.Snapshot) bool { return snap.UUID == last.To })
	if i < 0 {
		return btrfs.Snapshot{}, nil
	}
	snap := s.here[i]
	inReplica := slices.ContainsFunc(s.have.Snapshots, func(h wire.Held) bool { return h.UUID == snap.Origin })
	if !snap.HeldBy(s.task.Name) || (!inReplica && !slices.Contains(s.have.Own, snap.Origin)) {
		return btrfs.Snapshot{}, nil
	}
	unmodified, err := s.pool.IsAsTaken(ctx, snap)
	if err != nil || !unmodified {
		return btrfs.Snapshot{}, err
	}
	return snap, nil
}
