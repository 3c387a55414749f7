package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/stream/wire"
)

const (
	maxRepairs = 4096 // files in one round
	maxRounds  = 3    // a further round catches files that were renamed or copied during the comparison
)

// mode selects the work of a verification.
type mode uint8

const (
	compareOnly       mode = iota
	compareDownloaded      // like compareOnly, but also reads the data in a vault
	testRestore
	testDownloaded // like testRestore, for a snapshot in a vault that the test has assembled already
	// repairUnreadable leaves readable data alone: without a checksum, either side may be the wrong one.
	repairUnreadable
	repairContent // also replaces readable data that differs
)

// canRepair reports whether the target is damaged, and only in ways that m repairs.
func (m mode) canRepair(found []digest.Difference) bool {
	found = onTarget(found)
	return m >= repairUnreadable && len(found) > 0 && !slices.ContainsFunc(found, func(d digest.Difference) bool {
		return d.What != digest.DamagedHere && (d.What != digest.Content || m != repairContent)
	})
}

// onTarget omits the files that the source cannot read, which are no fault of the replica.
func onTarget(found []digest.Difference) []digest.Difference {
	return seq.Filter(found, func(d digest.Difference) bool { return d.What != digest.DamagedThere })
}

// StartRepair starts to verify a replica and its parts and to replace their damaged data with the source's.
func (svc *Service) StartRepair(ctx context.Context, r inventory.Replica, scope Scope) (*operation.Handle[*Result], error) {
	return svc.startTree(ctx, r, repairContent, scope)
}

// verifyAndRepair alternates between comparing and repairing. It always ends with a comparison, so the
// replica counts as damaged until all of the repaired snapshot has been read.
func (svc *Service) verifyAndRepair(
	ctx context.Context, r inventory.Replica, o *operation.Operation, m mode,
) (*Result, error) {
	if r.Pool.IsVault() {
		return svc.verifyInVault(ctx, r, o, m)
	}
	var total Repair
	for round := 0; ; round++ {
		result, found, err := svc.compare(ctx, r, o, m)
		if err != nil {
			return result, err
		}
		result.Repair = total
		if len(found) == 0 {
			return result, nil
		}
		if !m.canRepair(found) || round == maxRounds {
			return result, svc.differences(r, found, round == 0 && repairUnreadable.canRepair(found), nil)
		}
		after, done, err := svc.repair(ctx, r, onTarget(found))
		switch {
		case ctx.Err() != nil:
			return nil, svc.explain(r, context.Cause(ctx))
		case err != nil || after.Snapshots[len(after.Snapshots)-1].UUID == r.Newest().UUID:
			return result, svc.differences(r, found, false, cmp.Or(err, errNothingFetched))
		}
		if r, err = svc.withSnapshots(ctx, r, after); err != nil {
			return nil, err
		}
		total.Files += done.Files
		total.FetchedBytes += done.FetchedBytes
	}
}

// withSnapshots returns r with a later listing of its snapshots.
func (svc *Service) withSnapshots(ctx context.Context, r inventory.Replica, listed receive.Replica) (inventory.Replica, error) {
	pool, leave, err := svc.Pools.Look(ctx, r.Pool)
	if err != nil {
		return inventory.Replica{}, err
	}
	defer leave()
	r.Replica = listed
	if r.Entries, err = svc.Catalog.In(pool).ReplicaEntries(listed); err != nil {
		return inventory.Replica{}, err
	}
	return r, nil
}

var (
	errNothingFetched = errors.New("no file data could be replaced")
	errReplicaDeleted = errors.New("the replica was deleted")
)

// repair corrects the given files in the snapshot that is newest by now, and returns the resulting replica.
func (svc *Service) repair(ctx context.Context, r inventory.Replica, found []digest.Difference) (receive.Replica, Repair, error) {
	var done Repair
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	pool, leave, err := svc.Pools.Use(ctx, r.Pool, cancel)
	if err != nil {
		return r.Replica, done, err
	}
	defer leave()
	err = svc.Gate.Exclude(ctx, r.ID, func() error {
		current, exists, err := pool.Find(ctx, r.Source, r.Share)
		if err != nil || !exists {
			return cmp.Or(err, errReplicaDeleted)
		}
		r.Replica = current
		entries, err := svc.Catalog.In(pool).ReplicaEntries(current)
		if err != nil {
			return err
		}
		damaged := entries[len(entries)-1]
		repaired, err := pool.Repair(ctx, current, func(draft *receive.Draft) (err error) {
			done, err = svc.newComparison(r, draft.Root).correct(ctx, draft, found)
			return err
		})
		if errors.Is(err, errNothingFetched) { // a later run may have replaced the files
			return nil
		}
		if err != nil {
			return err
		}
		event.ReplicaRepaired(r.Address, r.Pool.Name, repaired.Dir, done.Files, done.FetchedBytes).Publish(svc.Log)
		for _, pin := range seq.Filter(damaged.Pins, model.Pin.IsOwners) { // the operator meant the state, not the copy
			if err := svc.Catalog.In(pool).AddPin(repaired.UUID, pin); err != nil {
				return err
			}
		}
		renamed, exists, err := pool.Find(ctx, r.Source, r.Share)
		if err != nil || !exists {
			return cmp.Or(err, errReplicaDeleted)
		}
		r.Replica = renamed
		return nil
	})
	return r.Replica, done, err
}

// correct patches the files in draft, which is the tree of c, and then checks them on the disk.
func (c *comparison) correct(ctx context.Context, draft *receive.Draft, found []digest.Difference) (Repair, error) {
	var patched []string
	for _, d := range found {
		before := draft.Written
		if err := c.patch(ctx, draft, d); err != nil && !errors.Is(err, digest.ErrNotRegular) {
			return Repair{}, err
		}
		if draft.Written > before {
			patched = append(patched, d.Path)
		}
	}
	if len(patched) == 0 {
		return Repair{}, errNothingFetched
	}
	if err := draft.Freeze(); err != nil {
		return Repair{}, err
	}
	for _, file := range patched {
		if err := c.confirm(ctx, file); err != nil {
			return Repair{}, err
		}
	}
	return Repair{Files: int64(len(patched)), FetchedBytes: draft.Written}, nil
}

// patch replaces the pieces of a file that are unreadable or, for a difference in content, unequal.
func (c *comparison) patch(ctx context.Context, draft *receive.Draft, d digest.Difference) error {
	file, err := digest.OpenFile(draft.Original, d.Path)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	write := func(offset int64, data []byte) error { return draft.Overwrite(d.Path, offset, data) }
	var batch []wire.Piece
	for piece, err := range file.Pieces(ctx) {
		if err != nil {
			return err
		}
		if piece.Damaged || d.What == digest.Content {
			batch = append(batch, wire.Piece{Offset: piece.Offset, Sum: piece.Sum(), Damaged: piece.Damaged})
		}
		if len(batch) == wire.MaxPieces {
			if err := c.fetchPieces(ctx, d.Path, batch, write); err != nil {
				return err
			}
			batch = nil
		}
	}
	return c.fetchPieces(ctx, d.Path, batch, write)
}

// confirm compares one file with the source. If the source cannot read all of it, the pieces that it
// did send are still an improvement.
func (c *comparison) confirm(ctx context.Context, file string) error {
	dir, name := path.Dir(file), path.Base(file)
	theirs, err := c.entries(ctx, dir, name, 1)
	if err != nil || (len(theirs) == 1 && theirs[0].Damaged) {
		return err
	}
	ours, err := c.tree.Entries(ctx, dir, name, 1)
	if left := digest.Compare(dir, ours, theirs); err == nil && len(left) > 0 {
		return fmt.Errorf("the corrected copy still differs: %s", left[0])
	}
	return err
}
