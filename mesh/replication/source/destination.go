package source

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/plan"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// destination is the exchange of one run with the place that receives it. Everything else about a run is the same for
// all kinds of place.
type destination interface {
	// ask returns what the place holds. open lists the earlier runs whose outcome is unknown. Unless ask fails, the
	// caller must hang up.
	ask(ctx context.Context, open []state.Run) (wire.Have, error)
	// adapt returns the decision that suits the place.
	adapt(plan.Decision) plan.Decision
	// confirm tells the place that its newest snapshot still equals the share. It returns a function that adds the
	// traffic to the run.
	confirm(ctx context.Context, snapshot btrfs.UUID) (count func(*state.Run), err error)
	// send transfers the snapshot of the run and records the commit. It calls awaitReview before the place may commit, so that
	// the source's guard judges each snapshot first.
	send(ctx context.Context, d plan.Decision, awaitReview func()) error
	// hangUp ends the exchange with the result of the run.
	hangUp(ctx context.Context, err error)
}

// destinationOf returns the destination for the task of s.
func destinationOf(s *sending) destination {
	if model.IsVault(s.task.TargetPool) {
		return &toVault{sending: s}
	}
	return toPool{s}
}

// toPool sends a stream to a btrfs pool, which may be one of this appliance.
type toPool struct{ *sending }

// adapt never refuses a restore. Its temporary replica may have an unrelated snapshot that an interrupted one has left.
func (s toPool) adapt(d plan.Decision) plan.Decision {
	if d.Action == plan.Refuse && s.isRestore() {
		return plan.Decision{Action: plan.Full, Reason: d.Reason}
	}
	return d
}

func (s toPool) confirm(ctx context.Context, snapshot btrfs.UUID) (func(*state.Run), error) {
	if err := s.out.Begin(ctx, wire.Begin{Snapshot: snapshot, Unchanged: true}); err != nil {
		return nil, err
	}
	if _, err := s.out.End(ctx); err != nil {
		return nil, err
	}
	return func(rec *state.Run) { count(s.out.Stats(), rec) }, nil
}

func (s toPool) send(ctx context.Context, d plan.Decision, awaitReview func()) error {
	d, err := s.chooseBase(ctx, d)
	if err != nil {
		return err
	}
	return s.sendStream(ctx, d, awaitReview)
}
