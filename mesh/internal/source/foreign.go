package source

import (
	"context"
	"errors"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/plan"
	"btrmesh/stream/wire"
)

// Who has replicated a share with another tool before has its snapshots on both sides:
// made there, and received here. An appliance that has lost its key has them as well, under
// the name of the old one. The first run builds on the newest of them. They stay as they
// are, and are not needed once a run has succeeded.

// findForeign looks for such snapshots on the source, and returns what the target may know
// them by.
func (s *sending) findForeign(ctx context.Context) (known []btrfs.UUID) {
	if s.task.LastCommitted != "" || s.task.FullRequested || s.received.ID != 0 {
		return nil
	}
	ofShare := func(snap btrfs.Snapshot) bool { return snap.ShareUUID == s.share.UUID }
	own, err := s.pool.Snapshots.Snapshots(ctx)
	var more error
	s.foreign, more = s.pool.ForeignOf(ctx, s.share.UUID)
	if err := errors.Join(err, more); err != nil { // then more is sent
		s.svc.Log.Warn("not all snapshots of a share found", "task", s.task.Name, "err", err)
	}
	for _, snap := range slices.Concat(s.foreign, own) {
		if ofShare(snap) && len(known) < wire.MaxKnown {
			known = append(known, snap.Origin)
		}
	}
	return known
}

// useForeign adds to what a run finds those that the target has, too.
func (s *sending) useForeign(now *plan.Situation) {
	for _, snap := range s.foreign {
		if slices.Contains(s.have.Own, snap.Origin) {
			now.Here, s.sound = append(now.Here, planned(snap)), append(s.sound, snap)
		}
	}
}
