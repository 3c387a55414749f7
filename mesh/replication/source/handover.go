package source

import (
	"context"

	"btrmesh/internal/machine/openfiles"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// freeze makes the share read-only if it is being handed over, so that this run sends its
// final state. A handover can take many runs, because of retries and backlogs. Only the first must search for open files:
// no program can open one for writing while the share stays read-only.
func (s *sending) freeze(ctx context.Context) error {
	if !lifecycle.PhaseOf(s.task).InHandover() {
		s.svc.frozen.Delete(s.task.Name)
		return nil
	}
	s.frozen = true
	searched, _ := s.svc.frozen.Load(s.task.Name)
	if s.share.ReadOnly && searched == s.share.UUID {
		return nil
	}
	s.svc.frozen.Delete(s.task.Name)
	defer s.run.Searched.Store(0)
	ctx = openfiles.WithProgress(ctx, func(_ string, files openfiles.Checked) { s.run.Searched.Store(int64(files)) })
	if err := s.pool.Freeze(ctx, s.share); err != nil {
		return err
	}
	s.svc.frozen.Store(s.task.Name, s.share.UUID)
	return nil
}

// handOver completes a handover if the target has all of the frozen share. Otherwise
// it requests another run, as after a resumed run or one that began before the handover.
func (s *sending) handOver(tx *state.Tx, all bool) error {
	switch {
	case lifecycle.PhaseOf(s.task) != task.HandingOver:
		return nil
	case s.frozen && all:
		return s.apply(tx, lifecycle.CommittedFinal)
	}
	return s.change(tx, func(t *state.Task) { t.RunRequested = s.svc.Now() })
}

// apply records a result of the run that may change the role of its share. s.task must be as tx has it.
func (s *sending) apply(tx *state.Tx, result lifecycle.Event) error {
	if _, err := shares.Apply(tx, &s.task, result, s.svc.Now()); err != nil {
		return err
	}
	return tx.PutTask(s.task)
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
