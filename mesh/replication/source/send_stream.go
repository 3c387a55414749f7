package source

import (
	"context"
	"fmt"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// sendStream sends the snapshot and waits for the target to commit it.
func (s *sending) sendStream(ctx context.Context, d plan.Decision, awaitReview func()) error {
	if err := s.checkKeys(); err != nil {
		return err
	}
	var from sendstream.Position
	if d.Action == plan.Resume {
		at, err := sendstream.ParsePosition(d.At)
		if err != nil {
			return fmt.Errorf("parse the checkpoint position: %w", err)
		}
		from = at
	}
	t := s.group.join(ctx, s, s.request(d, from))
	announced, err := s.begin(ctx, d, t)
	if err != nil {
		t.leave()
		if d.Snapshot.IsZero() && !s.sendsBacklog() { // this run took it
			awaitReview()
			s.discard(ctx, s.snap)
		}
		return fmt.Errorf("send %s: %w", s.snap.Name, err)
	}
	t, err = s.group.follow(ctx, s, t)
	defer t.leave()
	if err != nil {
		return fmt.Errorf("send %s: %w", s.snap.Name, err)
	}
	if announced == 0 {
		watching, stop := context.WithCancel(ctx)
		var beside sync.WaitGroup
		beside.Go(func() { s.watchRoom(watching, t) })
		defer beside.Wait()
		defer stop()
	}
	out := s.out // other goroutines read the progress, and restart replaces s.out
	s.run.Progress(func(rec *state.Run) {
		countSent(out, rec)
		rec.SavedBytes = t.delta.SavedBytes.Load()
		rec.EstimateBytes = max(t.estimate.Load()-rec.SavedBytes, 0)
		rec.Together = t.others(rec.Task)
	})
	awaitReview() // the target commits only after End
	if _, err := s.out.End(ctx); err != nil {
		return err
	}
	return s.committed(ctx, t)
}

func (s *sending) request(d plan.Decision, from sendstream.Position) btrfs.SendRequest {
	version := max(min(s.svc.StreamVersion, s.have.StreamVersion), 1) // the newest that both kernels speak
	r := btrfs.SendRequest{
		Snapshot: s.snap.UUID, Parent: s.known(d.Parent).UUID, Version: version,
		Compressed: version >= 2, From: from, Nested: true, CloneSource: s.cloneFrom.UUID, Forked: s.relatives.forked,
		Flags: s.flagScope(),
	}
	if !r.Parent.IsZero() && s.usesDelta() {
		r.Delta = new(btrfs.DeltaReport)
	}
	return r
}

// estimateWait limits how long a run waits for its size estimate before sending. Estimating a first
// copy can take minutes.
const estimateWait = time.Second

// watchRoom cancels a run that started without an estimate if the estimate, once known,
// exceeds the target's free space.
func (s *sending) watchRoom(ctx context.Context, t *multicast) {
	select {
	case <-t.measured:
	case <-ctx.Done():
		return
	}
	free := s.have.FreeBytes - min(s.have.ReserveBytes, s.have.FreeBytes)
	need := uint64(max(t.estimate.Load()-t.request.From.Bytes, 0))
	if need > free && !s.out.AllSent() { // once all is sent, the target decides
		why := phrase.Sprintf("%s are free above the reserve, the run needs ~%s", phrase.Size(free), phrase.Size(need))
		s.run.Cancel(pools.NewRefusal(wire.NoSpace, why, nil))
	}
}

// begin announces the stream to the target and records the run before any data is sent. It
// returns the announced size, or 0 if none was known yet.
func (s *sending) begin(ctx context.Context, d plan.Decision, t *multicast) (estimate int64, err error) {
	var impatience <-chan time.Time
	if !s.expectsShortage() { // otherwise the target needs the size to make room
		impatience = time.After(estimateWait)
	}
	select {
	case <-t.measured:
	case <-t.over: // the stream failed before it started
		return 0, t.err
	case <-impatience:
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
	if s.sent, err = s.provenance(ctx); err != nil {
		return 0, err
	}
	provenance, err := s.sent.Encode()
	if err != nil {
		return 0, err
	}
	r := t.request
	estimate = t.estimate.Load()
	s.out.Limit(s.svc.Limits.Task(s.task.Name), s.svc.Limits.Peer(s.task.Target))
	begin := wire.Begin{
		Snapshot: s.snap.Origin, CTransID: s.snap.CTransID, Taken: s.snap.Time,
		Parent: d.Parent, From: d.At, EstimateBytes: estimate, StreamVersion: r.Version, Compressed: r.Compressed,
		ParentIsCopy: r.Parent != d.Parent, Delta: r.Delta != nil, CloneSource: s.cloneFrom.Origin, Provenance: provenance,
		Thin: s.permitFor(ctx, estimate),
	}
	if s.isForwarding() && d.Action != plan.Resume {
		begin.AsOf = s.svc.Now()
	} else if s.asOf.After(s.snap.Time) { // it was taken for another place, or has waited
		begin.AsOf = s.asOf
	}
	s.addPin(&begin)
	err = s.out.Begin(ctx, begin)
	if err != nil {
		return 0, err
	}
	return estimate, s.become(state.Sending, func(_ *state.Tx, rec *state.Run) error {
		rec.Kind, rec.Snapshot, rec.SnapshotUUID, rec.Parent = contact.RunKind(d.Parent), s.snap.Name, s.snap.Origin, d.Parent
		rec.EstimateBytes, rec.ResumedBytes = estimate, r.From.Bytes
		return nil
	})
}

// countSent copies the progress of out into rec.
func countSent(out *stream.Outbound, rec *state.Run) {
	count(out.Stats(), rec)
	rec.AppliedBytes = out.Applied()
	if out.AllSent() {
		rec.State = state.Committing
	}
}

// count copies the traffic statistics of a conversation into rec.
func count(stats stream.Stats, rec *state.Run) {
	rec.StreamBytes, rec.DataBytes = stats.RawBytes, stats.DataBytes
	rec.MetaOutBytes, rec.MetaInBytes = stats.MetaOutBytes, stats.MetaInBytes
	rec.Lanes, rec.LanesReplaced, rec.LanesWhy = uint32(max(stats.Conns, 0)), uint32(max(stats.Replaced, 0)), stats.Why
	if stats.Kind != 0 { // zero once all connections are closed
		rec.LaneKind = stats.Kind.String()
	}
}
