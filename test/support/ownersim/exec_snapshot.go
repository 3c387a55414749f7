package ownersim

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/mesh/core/control"
)

func (s *sim) execSnapshot(ctx context.Context, c command) error {
	terms := control.PinTerms{ForSeconds: c.pinSeconds}
	switch c.verb {
	case "snapshot create":
		return errorOf(call(ctx, c.on, onShare(control.RouteSnapshotCreate), c.object, control.CreateSnapshot{}))
	case "snapshot pin":
		req := control.PinSnapshot{Snapshot: c.operand, PinTerms: terms}
		_, err := call(ctx, c.on, onShare(control.RouteSnapshotPin), c.object, req)
		if v, ok := last(s.selected(c)); ok && err == nil {
			s.pinned[v.UUID] = c.object
		}
		return err
	case "snapshot unpin":
		s.acknowledge(c)
		for _, v := range filter(s.disks, func(v volume) bool { return v.on == c.on && v.snapshotName() == c.operand }) {
			delete(s.pinned, v.UUID) // the other parts of a set have the same name
		}
		return errorOf(call(ctx, c.on, onShare(control.RouteSnapshotUnpin), c.object, control.UnpinSnapshot{Snapshot: c.operand}))
	case "snapshot delete":
		doomed := s.selected(c)
		done, err := call(ctx, c.on, onShare(control.RouteSnapshotDelete), c.object, control.DeleteSnapshots{Snapshot: c.operand})
		if err == nil {
			s.checkAnnounced(append(doomed, s.announcedParts(doomed, done.History)...), len(done.Warnings) > 0)
		}
		return err
	}
	return s.unknown(c)
}

// announcedParts returns the snapshots beside outer that a deletion has named as those of its parts.
func (s *sim) announcedParts(outer volumes, deletion *control.HistoryChange) (parts volumes) {
	var names []string
	for _, share := range cmp.Or(deletion, &control.HistoryChange{}).Shares {
		for _, in := range share.Places {
			names = append(names, in.Deleted...)
		}
	}
	for _, v := range outer {
		parts = append(parts, filter(s.disks, func(part volume) bool {
			isBeside := part.place == v.place && !part.isShare() && (part.Replica == "") == (v.Replica == "")
			return isBeside && part.family != v.family && slices.Contains(s.familiesIn(v), part.family) && slices.Contains(names, part.snapshotName())
		})...)
	}
	return parts
}

// selected returns the local snapshots that a command names by task, share or replica, and perhaps by name.
func (s *sim) selected(c command) volumes {
	share, _ := s.disks.share(c.on, c.object)
	ofShare := filter(s.disks, func(v volume) bool { return v.on == c.on && len(v.Tasks) > 0 && v.family == share.family })
	all := slices.Concat(s.disks.addressed(c.on, c.object), s.disks.heldBy(c.on, c.object), ofShare)
	return filter(all, func(v volume) bool { return v.snapshotName() == cmp.Or(c.operand, v.snapshotName()) })
}

// acknowledge notes that the owner gives up the snapshots that a command selects, with their nested parts.
func (s *sim) acknowledge(c command) {
	for _, v := range s.selected(c) {
		delete(s.guarded, v.content)
		s.forsake(v.family)
		for _, family := range s.familiesIn(v) {
			s.forsake(family)
		}
	}
}
