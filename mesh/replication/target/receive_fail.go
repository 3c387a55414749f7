package target

import (
	"cmp"
	"context"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// refuse sends a refusal to the source. A delivery failure is harmless, because the source
// notices the lost connection.
func (r *receiving) refuse(ctx context.Context, no *wire.Refusal) {
	if err := r.in.Refuse(context.WithoutCancel(ctx), *no); err != nil {
		r.svc.Log.Debug("refusal not delivered", "peer", r.in.Peer().Short(), "err", err)
	}
}

// interrupt ends the session, which is the only way to unblock a read from the source. It does
// not interrupt a commit.
func (r *receiving) interrupt(ctx context.Context) {
	if r.run.Stored().State < state.Committing {
		r.refuse(ctx, runs.RefusalOf(ctx, context.Cause(ctx)))
	}
}

// fail records the failure of a recorded run and sends the same reason to the source. It
// reports whether the cause was lack of space.
func (r *receiving) fail(ctx context.Context, err error) (full bool) {
	log, no := r.svc.Log.With("peer", r.in.Peer().Short(), "task", r.offer.Task, "run", r.offer.Run), runs.RefusalOf(ctx, err)
	if !r.isInsertion() { // it says nothing about the runs of the task
		r.noteShortage(no)
		r.noteRefusal(no)
	}
	var unrecorded error
	switch rec := r.run.Stored(); {
	case rec.State.Final():
		log.Warn("answer not delivered, the source asks again", "err", err)
		return false
	case rec.State == state.Committing:
		// The snapshot may have become visible before the error; it then counts as committed.
		unrecorded = r.svc.settleReceive(context.WithoutCancel(ctx), r.pool, r.run, r.failure(rec, no))
	case r.run.Recorded():
		wanted := map[wire.RefusalCode]state.RunState{
			wire.Cancelled: state.Cancelled, wire.Paused: state.Paused, wire.ServiceOff: state.Paused,
		}[no.Code]
		unrecorded = r.run.Become(cmp.Or(wanted, state.Failed), func(_ *state.Tx, rec *state.Run) error {
			why := r.failure(*rec, no)
			rec.Code, rec.Args = why.Code, why.Args
			return nil
		})
	case no.Code == wire.Cancelled: // the source only wanted the list of snapshots
	default:
		event.RunRefused(no.Code, no.Text).Publish(log)
	}
	if unrecorded != nil {
		log.Error("run not recorded", "err", unrecorded)
	}
	r.refuse(ctx, no)
	return !r.begin.Snapshot.IsZero() && (no.Code == wire.NoSpace || no.Code == wire.QuotaExceeded)
}

// noteRefusal lets the status of this appliance show a refusal, which has no run in the history.
func (r *receiving) noteRefusal(no *wire.Refusal) {
	why := r.failure(r.run.Stored(), no)
	r.svc.Inventory.NoteRefusal(r.route(), state.Run{State: state.Failed, Code: why.Code, Args: why.Args})
}

// failure returns the error for the history, worded as the source words it.
func (r *receiving) failure(rec state.Run, no *wire.Refusal) *problem.Error {
	sourceTask := state.Task{Name: rec.Task, Share: rec.Share, TargetPool: rec.Pool}
	e := runs.Explainer{Here: r.in.Peer().Short(), There: r.svc.Name(), Task: sourceTask}
	if m, ok := r.svc.Members.Snapshot().Members[r.in.Peer()]; ok {
		e.Here = m.Name
	}
	return e.Refusal(no, "")
}
