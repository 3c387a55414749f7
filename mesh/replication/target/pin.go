package target

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/stream/wire"
)

// readPins fetches the pins that the source states for the snapshots of the replica.
func (r *receiving) readPins(ctx context.Context) (wire.Pins, error) {
	isHere := map[btrfs.UUID]bool{}
	for _, got := range r.replica.Snapshots {
		isHere[got.Snapshot] = true
	}
	return r.in.Pins(ctx, func(pin wire.Pin) bool { return isHere[pin.Snapshot] })
}

// announcedPin returns the statement about the snapshot that the run brings.
func (r *receiving) announcedPin() wire.Pins {
	stated := wire.Pins{Pool: r.offer.Pins.Pool}
	if b := r.begin; b.Pinned {
		stated.List = []wire.Pin{{Snapshot: b.Snapshot, Note: b.PinNote, Seconds: b.PinSeconds}}
	}
	return stated
}

// followPins gives snapshots of the replica the pins that the source has stated. A failure stops retention, but not the run.
func (r *receiving) followPins(stated wire.Pins, snapshots ...receive.Received) {
	if r.isExpected() || (len(stated.List) == 0 && !stated.Complete) {
		return
	}
	if err := r.svc.Catalog.In(r.pool).FollowPins(snapshots, stated); err != nil {
		r.lacksPins = true
		r.svc.Log.Warn("pins not stored", "task", r.offer.Task, "err", err)
	}
}
