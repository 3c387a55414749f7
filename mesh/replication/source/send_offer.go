package source

import (
	"cmp"
	"context"
	"time"

	"btrmesh/internal/stall"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// ask sends the offer. The target answers with its snapshots and with the outcomes of earlier
// runs that the source did not see finish.
func (s toPool) ask(ctx context.Context, open []state.Run) (have wire.Have, err error) {
	offer := wire.Offer{
		Task: s.task.Name, Run: s.run.Stored().Number, Every: uint32(s.task.EverySeconds), Keep: s.task.KeepTarget,
		Share: s.task.Replica(), ShareUUID: s.shareUUID(), Pool: s.task.TargetPool, Full: s.task.FullRequested,
		VerifySeconds: uint32(s.task.VerifyEverySeconds), Lineage: cmp.Or(s.received.Lineage, shares.Lineage(s.task)),
	}
	if !s.task.Set.IsZero() {
		offer.Set, offer.SetPath = s.task.Set, s.task.Share
	}
	if s.task.Share != offer.Share {
		offer.Called = s.task.Share
	}
	for _, rec := range open[:min(len(open), wire.MaxOpen)] {
		offer.Open = append(offer.Open, rec.Number)
	}
	offer.Pins = s.pins.Stated
	offer.Known = s.offered
	offer.Relatives = s.relatives.origins()
	record, err := shares.Get(s.svc.Store, s.task)
	if err != nil {
		return wire.Have{}, err
	}
	if record.TookOver.From == s.task.Target {
		offer.Ends = wire.Promotion{Share: record.TookOver.Subvolume, Snapshot: record.TookOver.Snapshot}
	}
	// The conversation outlives ctx, so that the target can be told about a cancellation.
	conversation, answered := outliveOnceAnswered(ctx)
	defer answered()
	s.out, have, s.leave, err = s.svc.Offer(conversation, s.task.Target, offer)
	return have, err
}

// outliveOnceAnswered returns a context that ends shortly after ctx, unless answered has been called by then. A target
// whose disk hangs never answers.
func outliveOnceAnswered(ctx context.Context) (_ context.Context, answered func()) {
	outliving, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	answer := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		select {
		case <-answer:
		case <-time.After(stall.Brief):
			cancel(context.Cause(ctx))
		}
	})
	return outliving, func() {
		stop()
		close(answer)
	}
}

// hangUp ends the conversation. It sends err to the target, so that both histories record the
// same result.
func (s toPool) hangUp(ctx context.Context, err error) {
	if err != nil {
		s.out.Abort(runs.AbortOf(ctx, err))
	}
	s.out.Close()
	s.leave(ctx)
}
