package source

import (
	"context"
	"errors"
	"time"

	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

const (
	// reconnectPatience is how long a run waits for another path to its target. It covers the restart of a gateway.
	reconnectPatience = 2 * time.Minute
	reconnectInterval = 2 * time.Second
	// maxFruitlessReconnects ends a run whose connections break before they carry any data.
	maxFruitlessReconnects = 3
)

// converseOnAnyPath is like converse, but survives the loss of the connection if a gateway can provide another. It then
// offers the run again, and resumes at the target's checkpoint.
func (s *sending) converseOnAnyPath(ctx context.Context) error {
	var furthest int64
	for fruitless := 0; ; fruitless++ {
		err := s.converse(ctx)
		rec := s.run.Record()
		if rec.AppliedBytes > furthest {
			furthest = rec.AppliedBytes
			fruitless = 0
		}
		hasLostPath := errors.Is(err, stream.ErrLost) && s.svc.Peers.HasGatewayTo(s.task.Target)
		// Once everything is sent the target may have committed, which the next run finds out.
		canRepeat := rec.State == state.Planned || rec.State == state.Sending
		if !hasLostPath || !canRepeat || fruitless == maxFruitlessReconnects || !s.awaitTarget(ctx) {
			return err
		}
		s.svc.Log.Info("the run continues on a new connection", "task", s.task.Name, "run", rec.Number)
		s.run.Progress(nil)
		s.run.Quiet.Store(s.run.Quiet.Load() && !s.run.Recorded())
	}
}

// awaitTarget reports whether the target has answered within reconnectPatience.
func (s *sending) awaitTarget(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, reconnectPatience)
	defer cancel()
	for {
		if _, err := s.svc.Peers.Net.Query(ctx, s.task.Target, wire.Query{Kind: wire.QueryPing}); err == nil {
			return true
		}
		select {
		case <-time.After(reconnectInterval):
		case <-ctx.Done():
			return false
		}
	}
}
