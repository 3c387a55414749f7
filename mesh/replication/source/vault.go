package source

import (
	"cmp"
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/facts/ignored"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/replication/vaultjobs"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// toVault stores a snapshot in a vault.
type toVault struct {
	*sending
	session *vaultjobs.Session
	filter  ignore.Filter
}

func (v *toVault) ask(ctx context.Context, _ []state.Run) (have wire.Have, err error) {
	if v.filter, err = shares.FilterOf(ctx, v.svc.Store, v.pool, v.task.Settings, v.share); err != nil {
		return wire.Have{}, err
	}
	if v.session, err = v.svc.VaultJobs.Begin(ctx, v.task); err != nil {
		return wire.Have{}, err
	}
	v.session.FollowPins(v.pins.Stated)
	have = v.session.Have()
	have.Flags = true
	return have, nil
}

// adapt never refuses a run without a parent, because a vault stores no data twice. It also replaces a snapshot
// that is damaged or has other patterns.
func (v *toVault) adapt(d plan.Decision) plan.Decision {
	switch {
	case d.Action == plan.Refuse:
		return plan.Decision{Action: plan.Full, Reason: d.Reason}
	case d.Action == plan.Nothing && v.session.IsDamaged():
		return plan.Decision{Action: plan.Increment, Parent: d.Snapshot, Reason: "the newest snapshot in the vault is damaged"}
	case d.Action == plan.Nothing && v.session.HasOtherFilter(v.filter):
		return plan.Decision{Action: plan.Increment, Parent: d.Snapshot, Reason: "the ignored files have changed"}
	}
	return d
}

func (v *toVault) confirm(context.Context, btrfs.UUID) (func(*state.Run), error) {
	return func(*state.Run) {}, v.session.Confirm(v.asOf)
}

func (v *toVault) send(ctx context.Context, d plan.Decision, awaitReview func()) (err error) {
	v.group.ready(v.sending) // it shares no stream with other runs
	awaitReview()
	if v.sent, err = v.provenance(ctx); err != nil {
		return err
	}
	v.sent.Ignored = v.filter
	if v.sent.Others, err = v.session.Others(); err != nil {
		return err
	}
	provenance, err := v.sent.Encode()
	if err != nil {
		return err
	}
	estimate := v.estimate(ctx, d)
	err = v.become(state.Sending, func(_ *state.Tx, rec *state.Run) error {
		rec.Kind = contact.RunKind(d.Parent)
		rec.Snapshot = v.snap.Name
		rec.SnapshotUUID = v.snap.Origin
		rec.Parent = d.Parent
		rec.EstimateBytes = estimate
		return nil
	})
	if err != nil {
		return err
	}
	meter := new(vaultpool.Meter)
	v.run.Progress(func(rec *state.Run) {
		p := meter.Progress()
		rec.StreamBytes = p.ReadBytes
		rec.AppliedBytes = min(p.SentBytes+p.KnownBytes, p.ReadBytes)
		rec.DataBytes = p.WireBytes
		v.run.ReusedBytes.Store(p.KnownBytes)
	})
	err = v.store(ctx, vaultjobs.Upload{
		Pool: v.pool, Snapshot: v.snap, Parent: v.known(d.Parent), Provenance: provenance, Run: v.run.Stored().Number, AsOf: v.asOf,
		Thin: v.permit, Meter: meter, Ignore: v.filter, Parts: v.partPaths(), VisitsAll: v.flagScope() == btrfs.AllFlags,
		Waiting: func() { // the next runs can start, and share packs with each other
			v.run.Waiting.Store(true)
			v.svc.WakeUp()
		},
	})
	if err != nil {
		return fmt.Errorf("store %s: %w", v.snap.Name, err)
	}
	return v.committed(ctx, nil)
}

// partPaths returns the paths of the subvolumes that are nested in the snapshot of the run.
func (v *toVault) partPaths() []string {
	if !v.sent.ListsParts {
		return v.share.Nested
	}
	return v.sent.PartPaths()
}

func (v *toVault) store(ctx context.Context, u vaultjobs.Upload) error {
	defer v.session.Hold(ctx)()
	if err := v.session.Store(ctx, u); err != nil {
		v.unthinned = cmp.Or(v.unthinned, v.session.Unthinned())
		return err
	}
	if err := v.session.Tidy(ctx); err != nil && ctx.Err() == nil {
		v.svc.Log.Warn("replica not pruned", "task", v.task.Name, "err", err)
	}
	return nil
}

// estimate returns the bytes that a first copy has to read, or 0 if that is not known soon. An increment is not
// estimated, because that would cost as much as the run.
func (v *toVault) estimate(ctx context.Context, d plan.Decision) int64 {
	if !d.Parent.IsZero() {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, 10*estimateWait)
	defer cancel()
	bytes, err := ignored.BytesToRead(ctx, v.svc.Store, v.pool, v.task, v.share, btrfs.UUID{})
	if err != nil {
		v.svc.Log.Debug("first copy not estimated", "task", v.task.Name, "err", err)
		return 0
	}
	return bytes
}

func (*toVault) hangUp(context.Context, error) {}
