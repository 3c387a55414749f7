package source

import (
	"context"
	"slices"

	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/shares"
	"btrmesh/stream/wire"
)

// readPins finds the pins that the run states to its place. If they are unreadable, it states none and removes none.
func (s *sending) readPins(ctx context.Context) {
	var err error
	if s.pins, err = s.travellingPins(ctx); err != nil { // that stops retention, but not runs
		s.svc.Log.Warn("pins not sent", "task", s.task.Name, "err", err)
	}
}

func (s *sending) travellingPins(ctx context.Context) (catalog.TravellingPins, error) {
	snapshots := s.svc.Catalog.In(s.pool)
	switch {
	case s.isRestore():
		return catalog.TravellingPins{}, nil
	case s.isForwarding():
		return snapshots.RelayedPins(s.relayed), nil
	}
	record, err := shares.Get(s.svc.Store, s.task)
	if err != nil {
		return catalog.TravellingPins{}, err
	}
	// The share returns to its home, whose guard must still find the state before a mass change.
	return snapshots.SourcePins(ctx, s.task, record.Home == s.task.Target)
}

// enqueuePinned adds the pinned snapshots to the backlog that are newer than all that the place has. A replica takes
// snapshots only in their order.
func (s *sending) enqueuePinned(ctx context.Context) error {
	for _, e := range s.pins.Entries {
		if e.Source.ShareUUID != s.share.UUID || !s.isNewerThanReplica(e) {
			continue
		}
		if err := catalog.Enqueue(ctx, s.pool, e.Source, s.task); err != nil {
			return err
		}
	}
	return nil
}

func (s *sending) isNewerThanReplica(e catalog.Entry) bool {
	if len(s.have.Snapshots) == 0 {
		return true
	}
	newest := s.have.Snapshots[0]
	if local, err := s.pool.Subvolume(newest.UUID); err == nil {
		return e.Source.OTransID > local.OTransID
	}
	return e.Origin != newest.UUID && e.Taken.After(newest.Taken) // it was not taken in this pool, or is gone
}

// addPin repeats the pin of the snapshot in begin, where the target looks for that of a new snapshot.
func (s *sending) addPin(begin *wire.Begin) {
	stated := s.pins.Stated.List
	if i := slices.IndexFunc(stated, func(pin wire.Pin) bool { return pin.Snapshot == begin.Snapshot }); i >= 0 {
		begin.Pinned = true
		begin.PinNote = stated[i].Note
		begin.PinSeconds = stated[i].Seconds
	}
}
