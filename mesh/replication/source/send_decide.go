package source

import (
	"context"
	"fmt"
	"math"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// decide compares the snapshots on both sides and returns the action to take.
func (s *sending) decide(ctx context.Context) (plan.Decision, error) {
	var err error
	if s.changed, err = s.generation(ctx); err != nil {
		return plan.Decision{}, err
	}
	if err := s.enqueuePinned(ctx); err != nil {
		return plan.Decision{}, err
	}
	if s.here, err = s.relevantSnapshots(ctx); err != nil {
		return plan.Decision{}, fmt.Errorf("snapshots of %s: %w", s.share.Name, err)
	}
	if err := s.holdBegunRestore(ctx); err != nil {
		return plan.Decision{}, err
	}
	s.noteUnknownNewest()
	now := plan.Situation{Generation: s.changed, There: held(s.have), Stalled: int(s.task.Stalled), Full: s.task.FullRequested}
	outdated, err := s.isRecordOutdated(ctx)
	if err != nil {
		return plan.Decision{}, err
	}
	hasOtherGaps, err := s.hasOtherGaps(ctx)
	if err != nil {
		return plan.Decision{}, err
	}
	isActive := lifecycle.PhaseOf(s.task) == task.Active
	if outdated || s.svc.rounds.owesRetry(s.task) || (isActive && (hasOtherGaps || s.owesFlags())) {
		now.Generation = math.MaxUint64
	}
	if now.Own, err = s.failbackParent(ctx); err != nil {
		return plan.Decision{}, err
	}
	for _, origin := range s.offered {
		if slices.Contains(s.have.Own, origin) {
			now.Own = append(now.Own, origin)
		}
	}
	reverted, err := s.revertedTo(ctx)
	if err != nil {
		return plan.Decision{}, err
	}
	if slices.Contains(s.have.Own, reverted.Origin) { // the parent, if the replica was deleted meanwhile
		now.Own = append(now.Own, reverted.Origin)
	}
	if err := s.narrowSkip(); err != nil {
		return plan.Decision{}, err
	}
	s.unmodified = nil
	inReplica := origins(s.have)
	for _, snap := range s.here {
		if s.share.MadeFrom == snap.UUID || s.share.MadeFrom == snap.ShareUUID && snap.Origin != snap.UUID {
			now.MadeFrom = snap.Origin
		}
		onTarget := inReplica[snap.Origin] || slices.Contains(now.Own, snap.Origin)
		begun := slices.ContainsFunc(s.have.Partial, func(p wire.Partial) bool { return p.Snapshot == snap.Origin })
		waiting := catalog.InBacklog(snap, s.task.Name) && !s.skips(snap)
		if !onTarget && !begun && !waiting {
			continue
		}
		one := planned(snap)
		one.Former = snap.ShareUUID != s.share.UUID
		one.Waiting = waiting && !onTarget
		if onTarget || waiting {
			same, err := s.pool.IsAsTaken(ctx, snap)
			if err != nil {
				return plan.Decision{}, err
			}
			one.Modified = !same
		}
		if !one.Modified {
			s.unmodified = append(s.unmodified, snap)
		}
		now.Here = append(now.Here, one)
	}
	s.useForeign(&now, inReplica)
	for _, p := range s.have.Partial {
		if !s.isRestore() || p.Snapshot == s.task.Returns { // not that of an abandoned restore
			now.Partial = append(now.Partial, s.plannedPartial(p))
		}
	}
	if s.task.SkipBacklog {
		now.Partial = nil
	}
	s.hasParent = now.HasParent()
	return s.to.adapt(plan.Next(now)), nil
}

// noteUnknownNewest tells the catalog if the target's newest snapshot is not among the local ones. The record of the next
// snapshot then shows whether the share descends from it.
func (s *sending) noteUnknownNewest() {
	if len(s.have.Snapshots) == 0 || s.isForwarding() {
		return
	}
	newest := s.have.Snapshots[0].UUID
	if !slices.ContainsFunc(s.here, func(snap btrfs.Snapshot) bool { return snap.Origin == newest }) {
		s.svc.Catalog.In(s.pool).NoteStranger(newest)
	}
}

// relevantSnapshots lists the source snapshots that the run may use. Those of a plain share usually suffice, and then
// they name no holder but the task. Listing the pool for every part would cost the square of their number.
func (s *sending) relevantSnapshots(ctx context.Context) ([]btrfs.Snapshot, error) {
	isPlain := s.share.MadeFrom.IsZero() && len(s.share.Nested) == 0 && !s.isForwarding()
	if !isPlain || len(s.have.Partial) > 0 || len(s.have.Own) > 0 {
		return s.pool.Snapshots.Snapshots(ctx)
	}
	ofShare, err := s.pool.SnapshotsOf(ctx, s.share.UUID)
	if err != nil {
		return nil, err
	}
	ofTask, err := s.pool.SnapshotsHeldBy(ctx, s.task.Name, catalog.BacklogHolder(s.task.Name))
	if err != nil {
		return nil, err
	}
	hasParent := len(s.have.Snapshots) == 0
	for _, kept := range ofTask {
		i := slices.IndexFunc(ofShare, func(snap btrfs.Snapshot) bool { return snap.UUID == kept.UUID })
		if i < 0 {
			return s.pool.Snapshots.Snapshots(ctx)
		}
		ofShare[i] = kept
		hasParent = hasParent || kept.Origin == s.have.Snapshots[0].UUID
	}
	if !hasParent {
		return s.pool.Snapshots.Snapshots(ctx)
	}
	return ofShare, nil
}

// planned converts a source snapshot for package plan.
func planned(snap btrfs.Snapshot) plan.Snapshot {
	return plan.Snapshot{
		UUID: snap.Origin, CTransID: snap.CTransID, OTransID: snap.OTransID, Taken: snap.Time, Name: snap.Name, ReadOnly: snap.ReadOnly,
	}
}

func held(have wire.Have) []plan.Snapshot {
	list := make([]plan.Snapshot, 0, len(have.Snapshots))
	for _, h := range have.Snapshots {
		list = append(list, plan.Snapshot{UUID: h.UUID, CTransID: h.CTransID, Taken: h.Taken, Received: h.Received, ReadOnly: true})
	}
	return list
}

// known returns the local snapshot that the target knows by origin, or the zero
// snapshot. A restore can leave several copies of one snapshot. The copy that
// shares its extents with the share is the best parent, then one that the task holds.
func (s *sending) known(origin btrfs.UUID) (found btrfs.Snapshot) {
	for _, snap := range s.unmodified {
		if snap.Origin != origin {
			continue
		}
		sharesExtents := snap.ShareUUID == s.share.UUID || snap.ShareUUID == s.share.MadeFrom
		if sharesExtents && snap.HeldBy(s.task.Name) {
			return snap
		}
		if !found.HeldBy(s.task.Name) {
			found = snap
		}
	}
	return found
}
