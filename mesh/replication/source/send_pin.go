package source

import (
	"context"
	"time"

	"btrmesh/mesh/facts/shares"
	"btrmesh/stream/wire"
)

// addPin makes begin carry the pin of its snapshot if the share stands in for the target. The share will return
// there, so the target's retention must not delete a state that is pinned here.
func (s *sending) addPin(ctx context.Context, begin *wire.Begin) error {
	if s.isForwarding() {
		return nil
	}
	record, err := shares.Get(s.svc.Store, s.task)
	if err != nil || record.Home != s.task.Target {
		return err
	}
	pin, isNeeded, err := s.svc.Catalog.In(s.pool).PinForCopy(ctx, s.snap.UUID)
	if err != nil || !isNeeded {
		return err
	}
	begin.Pinned = true
	begin.PinNote = pin.Note
	if !pin.Until.IsZero() {
		begin.PinSeconds = uint32(max(pin.Until.Sub(s.svc.Now())/time.Second, 1))
	}
	return nil
}
