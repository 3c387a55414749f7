package target

import (
	"cmp"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
)

// label stores the share's name, its retention and the limits of the grant with the replica. A failure does not undo the run, and the next one tries again.
func (r *receiving) label(newest receive.Received) {
	if r.isExpected() { // the replica of a restore is temporary
		return
	}
	label := model.Label{Name: cmp.Or(r.offer.Called, r.offer.Share), Keep: r.offer.Keep, Limits: r.grant.Limits()}
	if err := r.svc.Catalog.In(r.pool).SetLabel(r.offer.Share, newest, label); err != nil {
		r.svc.Log.Warn("replica not labelled", "task", r.offer.Task, "err", err)
	}
}
