package source

import (
	"context"

	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// freeze makes the share read-only if it is being handed over, so that this run sends its
// final state.
func (s *sending) freeze(ctx context.Context) error {
	if !lifecycle.PhaseOf(s.task).InHandover() {
		return nil
	}
	s.frozen = true
	return s.pool.Freeze(ctx, s.share)
}

// handOver completes a handover if the target has all of the frozen share. Otherwise
// it requests another run, as after a resumed run or one that began before the handover.
func (s *sending) handOver(t *state.Task, all bool) {
	switch now := s.svc.Now(); {
	case lifecycle.PhaseOf(*t) != task.HandingOver:
	case s.frozen && all:
		lifecycle.Record(t, lifecycle.CommittedFinal, now)
	default:
		t.RunRequested = now
	}
}

// MayTakeBack asks the target whether it still accepts runs of a task. It does not once the
// replica is promoted.
func (svc *Service) MayTakeBack(ctx context.Context, t state.Task) error {
	out, _, leave, err := svc.Offer(ctx, t.Target, wire.Offer{
		Task: t.Name, Run: max(t.NextRun, 1), Every: uint32(t.EverySeconds), Keep: t.KeepTarget, Share: t.Replica(),
		ShareUUID: t.ShareUUID, Pool: t.TargetPool,
	})
	if runs.Refused(err, wire.ReplicaModified) {
		return nil // a promotion would have been reported first, and the share may be the only intact copy
	}
	if err != nil {
		return svc.Contact.Explainer(t.Target, t).Explain(err)
	}
	out.Abort(wire.Cancelled, "the source only checked the replica")
	out.Close()
	leave(ctx)
	return nil
}
