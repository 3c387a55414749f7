package target

import (
	"cmp"
	"context"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// refuse tells the source why not. A source that is gone learns it on its own.
func (r *receiving) refuse(ctx context.Context, no *wire.Refusal) {
	if err := r.in.Refuse(context.WithoutCancel(ctx), *no); err != nil {
		r.svc.Log.Debug("refusal not delivered", "peer", r.in.Peer().Short(), "err", err)
	}
}

// interrupt ends a read that waits for the source, which only the end of the
// session does. A commit under way goes on: it is the truth, whatever is said.
func (r *receiving) interrupt(ctx context.Context) {
	if r.run.Stored().State < state.Committing {
		r.refuse(ctx, runs.RefusalOf(ctx, context.Cause(ctx)))
	}
}

// fail records the run as failed here, if there is a record, and tells the source with
// the same words. It reports whether there was no room.
func (r *receiving) fail(ctx context.Context, err error) (full bool) {
	log, no := r.svc.Log.With("peer", r.in.Peer().Short(), "task", r.offer.Task, "run", r.offer.Run), runs.RefusalOf(ctx, err)
	var unrecorded error
	switch rec := r.run.Stored(); {
	case rec.State.Final():
		log.Warn("answer not delivered, the source asks again", "err", err)
		return false
	case rec.State == state.Committing:
		// It may have become visible before the error, and then it is committed.
		unrecorded = r.svc.settleReceive(context.WithoutCancel(ctx), r.pool, r.run, r.told(rec, no))
	case r.run.Recorded():
		wanted := map[wire.RefusalCode]state.RunState{wire.Cancelled: state.Cancelled, wire.Paused: state.Paused}[no.Code]
		unrecorded = r.run.Become(cmp.Or(wanted, state.Failed), func(_ *state.Tx, rec *state.Run) error {
			why := r.told(*rec, no)
			rec.Code, rec.Args = why.Code, why.Args
			return nil
		})
	case no.Code == wire.Cancelled: // it was a question only
	default:
		event.RunRefused(no.Code, no.Text).Publish(log)
	}
	if unrecorded != nil {
		log.Error("run not recorded", "err", unrecorded)
	}
	r.refuse(ctx, no)
	return !r.begin.Snapshot.IsZero() && (no.Code == wire.NoSpace || no.Code == wire.QuotaExceeded)
}

// told is why the run failed, in the words that its source uses.
func (r *receiving) told(rec state.Run, no *wire.Refusal) *control.Error {
	e := runs.Explainer{Here: r.in.Peer().Short(), There: r.svc.Name(), Task: state.Task{Name: rec.Task, Share: rec.Share, TargetPool: rec.Pool}}
	if m, ok := r.svc.Members.Snapshot().Members[r.in.Peer()]; ok {
		e.Here = m.Name
	}
	return e.Refusal(no, "")
}
