package target

import (
	"btrmesh/btrfs/receive"
	"btrmesh/stream/wire"
)

// followPins gives snapshots of the replica the pins that the source has stated. A failure stops retention, but not the run.
func (r *receiving) followPins(snapshots ...receive.Received) {
	stated := r.offer.Pins
	if b := r.begin; stated.Pool.IsZero() && b.Pinned { // release 1.3.0 states only the pin of a new snapshot
		stated.List = []wire.Pin{{Snapshot: b.Snapshot, Note: b.PinNote, Seconds: b.PinSeconds}}
	}
	if r.isExpected() || (len(stated.List) == 0 && !stated.Complete) {
		return
	}
	if err := r.svc.Catalog.In(r.pool).FollowPins(snapshots, stated); err != nil {
		r.lacksPins = true
		r.svc.Log.Warn("pins not stored", "task", r.offer.Task, "err", err)
	}
}
