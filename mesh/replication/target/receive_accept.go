package target

import (
	"context"
	"errors"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// accept validates the announced stream, records the run and tells the source to send. A
// refused run is not recorded, so that repeated refusals cannot fill the history.
func (r *receiving) accept(ctx context.Context) error {
	b := r.begin
	for _, base := range []btrfs.UUID{b.Parent, b.CloneSource} {
		if !base.IsZero() && !r.holds(base) {
			return &wire.Refusal{Code: wire.NoParent, Text: fmt.Sprintf("snapshot %s is not in the replica", base)}
		}
	}
	if _, err := model.ParseProvenance(b.Provenance); err != nil {
		return &wire.Refusal{Code: wire.BadStream, Text: err.Error()}
	}
	if isBadBin := !r.isInsertion() || !b.Parent.IsZero() || b.Taken.After(r.svc.Now().Add(maxBinLead)); !b.Bin.IsZero() && isBadBin {
		return &wire.Refusal{Code: wire.BadStream, Text: "the deleted files are not a whole bin of a past day"}
	}
	if err := r.svc.Store.Writable(); err != nil {
		return notRecorded(err)
	}
	if b.From != "" {
		at, err := sendstream.ParsePosition(b.From)
		if err != nil {
			return &wire.Refusal{Code: wire.BadStream, Text: err.Error()}
		}
		r.from = at
	}
	admitted, err := r.claimRoom(ctx)
	defer admitted()
	if err != nil {
		return err
	}
	if !r.isInsertion() {
		r.svc.shortages.Clear(r.route())
		r.svc.Inventory.NoteAdmission(r.route())
	}
	rec := r.run.Stored()
	rec.State, rec.Kind, rec.Parent, rec.EstimateBytes = state.Sending, contact.RunKind(b.Parent), b.Parent, b.EstimateBytes
	rec.Snapshot, rec.SnapshotUUID = btrfs.SnapshotName(b.Taken), b.Snapshot
	if no := r.svc.Runs.Admit(r.run, rec, r.turn); no != nil {
		return no
	}
	if err := r.svc.Store.Update(func(tx *state.Tx) error { return tx.PutRun(rec) }); err != nil {
		r.svc.Log.Error("run not recorded", "task", rec.Task, "run", rec.Number, "err", err)
		return notRecorded(err)
	}
	r.run.Progress(r.count)
	return r.in.Go(ctx)
}

func notRecorded(err error) *wire.Refusal {
	if errors.As(err, new(*state.FullError)) {
		return &wire.Refusal{Code: wire.NoSpace, Text: "the disk of its state is full; it cannot receive until space is freed"}
	}
	return &wire.Refusal{Code: wire.Internal, Text: "state not writable"}
}

// maxIncoming limits the runs that a pool receives at once. plan.Admit allows one more short
// run.
const maxIncoming = 4

// turn refuses the run as busy if the pool is receiving too many others.
func (r *receiving) turn(others []state.Run) *wire.Refusal {
	var here []plan.Incoming
	now := r.svc.Now()
	for _, o := range others {
		if o.Side == state.Receive && o.Pool == r.pool.Name {
			here = append(here, plan.Incoming{Name: o.Task, Full: o.Kind == state.Full, For: now.Sub(o.Started)})
		}
	}
	why := plan.Admit(here, len(r.replica.Snapshots) == 0, maxIncoming)
	if why == "" {
		return nil
	}
	return &wire.Refusal{Code: wire.Busy, Text: fmt.Sprintf("pool %s receives %s", r.pool.Name, why)}
}

// measure sets r.room. It reads the other replicas only if a quota or a refusal
// needs their size.
func (r *receiving) measure(ctx context.Context) error {
	space, err := r.pool.Space()
	if err != nil {
		return fmt.Errorf("space of pool %s: %w", r.pool.Name, err)
	}
	r.room = pools.Room{Space: space, Quota: r.grant.QuotaBytes, Here: r.from.Bytes}
	if r.room.Quota == 0 && r.room.Refuse(r.begin.EstimateBytes) == nil {
		return nil
	}
	replicas, err := r.pool.Stocks(ctx)
	if err != nil {
		return fmt.Errorf("replicas of pool %s: %w", r.pool.Name, err)
	}
	r.room.Used, r.room.All = pools.UsedBy(replicas, r.in.Peer().String()), pools.UsedBy(replicas, "")
	r.room.Used += r.inheritedBytes()
	return nil
}
