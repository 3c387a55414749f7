package target

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// have builds the answer to an offer: the replica's snapshots and checkpoints, and the free
// space.
func (r *receiving) have(ctx context.Context) (wire.Have, error) {
	space, err := r.pool.Space()
	if err != nil {
		return wire.Have{}, fmt.Errorf("space of pool %s: %w", r.pool.Name, err)
	}
	ended, err := r.ended()
	if err != nil {
		return wire.Have{}, err
	}
	partial, err := r.pool.Checkpoints.Checkpoints(ctx, r.in.Peer().String(), r.offer.Share)
	if err != nil {
		return wire.Have{}, err
	}
	if err := errors.Join(r.findOwn(ctx), r.findForeign(ctx)); err != nil {
		return wire.Have{}, err
	}
	known, err := state.Read(r.svc.Store, func(tx *state.Tx) (state.Replica, error) {
		known, _, err := tx.Replica(r.in.Peer(), r.pool.UUID, r.offer.Share)
		return known, err
	})
	if err != nil {
		return wire.Have{}, fmt.Errorf("read replica: %w", err)
	}
	label, _ := r.svc.Catalog.In(r.pool).Label(r.replica, known) // unreadable records stop retention, but not runs
	have := wire.Have{
		Ended: ended, Snapshots: r.bases(known), Keep: label.Keep, FreeBytes: space.Free, ReserveBytes: pools.Reserve(space),
		StreamVersion: r.svc.StreamVersion, ReplicaPath: r.replica.Path, Clones: true, Thins: true, Flags: true, Inserts: true,
		HasQuota: r.grant.QuotaBytes > 0, Relatives: r.findRelatives(ctx), NoChecksums: !r.hasChecksums(),
	}
	for _, own := range r.own {
		have.Own = append(have.Own, own.Origin)
	}
	for _, c := range partial[:min(len(partial), wire.MaxPartial)] {
		have.Partial = append(have.Partial, wire.Partial{Snapshot: c.Snapshot, CTransID: c.CTransID, Parent: c.Parent, At: c.At.String()})
	}
	return have, nil
}

// hasChecksums reports whether the pool is known to detect damaged data.
func (r *receiving) hasChecksums() bool {
	health, err := r.pool.Health()
	if err != nil { // plain data is always right, so the run goes on
		r.svc.Log.Warn("mount options not read", "pool", r.pool.Name, "err", err)
		return false
	}
	return health.HasChecksums()
}

// bases returns the snapshots that a run may build on. Once the replica is repaired, building on a
// damaged snapshot would bring the damage back.
func (r *receiving) bases(known state.Replica) []wire.Held {
	describe, _ := r.svc.Catalog.In(r.pool).Describer() // unreadable pins stop retention, but not runs
	usable := seq.Filter(describe(r.replica, known), catalog.Entry.IsUnmodified)
	damaged := len(usable) > 0 && !usable[len(usable)-1].IsIntact()
	var snapshots []receive.Received
	for _, e := range usable {
		if damaged || e.IsIntact() {
			snapshots = append(snapshots, e.Received)
		}
	}
	return heldOf(snapshots, damaged)
}

// ended returns the local outcomes of the runs that the offer asks about.
func (r *receiving) ended() ([]wire.Ended, error) {
	var list []wire.Ended
	err := r.svc.Store.View(func(tx *state.Tx) error {
		for _, number := range r.offer.Open {
			rec, ok, err := tx.Run(state.Receive, r.in.Peer(), r.offer.Task, number)
			if err != nil {
				return err
			}
			for outcome, end := range contact.EndStates() {
				if ok && rec.State == end {
					list = append(list, wire.Ended{Run: number, Outcome: outcome, DataBytes: rec.DataBytes})
				}
			}
		}
		return nil
	})
	return list, err
}

// heldOf lists the intact snapshots, newest first. A modified snapshot cannot be a parent.
func heldOf(snaps []receive.Received, damaged bool) []wire.Held {
	held := slices.Grow([]wire.Held(nil), min(len(snaps), wire.MaxHeld))
	for _, s := range slices.Backward(snaps) {
		if s.Modified || s.Problem != "" || len(held) == wire.MaxHeld {
			continue
		}
		if len(held) > 0 && held[len(held)-1].UUID == s.Snapshot { // superseded by its repaired copy
			continue
		}
		held = append(held, wire.Held{
			UUID: s.Snapshot, CTransID: s.CTransID, Taken: s.Taken, Run: s.Run, Received: s.Received, Bytes: s.StreamBytes,
			Damaged: damaged,
		})
	}
	return held
}

// findOwn finds the snapshots that local tasks have sent from this pool to the source, newest
// first. They can be parents in a failback.
func (r *receiving) findOwn(ctx context.Context) error {
	if parent := r.svc.Expected.parentOf(r.replicaID()); parent.ID != 0 {
		r.own = []btrfs.Snapshot{parent}
		return nil
	}
	tasks, err := state.Read(r.svc.Store, (*state.Tx).Tasks)
	tasks = slices.DeleteFunc(tasks, func(t state.Task) bool { return t.Target != r.in.Peer() || t.Pool != r.pool.UUID })
	if err != nil || len(tasks) == 0 {
		return err
	}
	all, err := r.pool.Snapshots.Snapshots(ctx)
	for _, snap := range slices.Backward(all) {
		if len(r.own) < wire.MaxOwn && slices.ContainsFunc(tasks, func(t state.Task) bool { return snap.HeldBy(t.Name) }) {
			r.own = append(r.own, snap)
		}
	}
	return err
}

func (r *receiving) holds(snapshot btrfs.UUID) bool {
	return slices.ContainsFunc(r.own, func(own btrfs.Snapshot) bool { return own.Origin == snapshot }) ||
		slices.ContainsFunc(r.relatives, func(rel relative) bool { return rel.Snapshot == snapshot }) ||
		slices.ContainsFunc(r.replica.Snapshots,
			func(s receive.Received) bool { return s.Snapshot == snapshot && !s.Modified && s.Problem == "" })
}
