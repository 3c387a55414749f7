package source

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// negotiate opens a conversation with the target and decides what the run does.
// Unless it fails, the caller must hang up.
//
// Both sides may have a snapshot in common that the task does not know: another
// tool replicated it, an appliance lost its key, or a rollback of the pool moved it
// out of .btrmesh. A first run searches for such a base, and so does a run that would
// otherwise be refused. An offer has room for wire.MaxKnown candidates, so the
// search can take several conversations.
func (s *sending) negotiate(ctx context.Context) (plan.Decision, error) {
	s.to = destinationOf(s)
	var candidates []btrfs.UUID
	searched := s.task.LastCommitted == "" && !s.task.FullRequested && !s.isForwarding() && !model.IsVault(s.task.TargetPool)
	if searched {
		candidates = s.findBases(ctx)
	}
	for {
		n := min(len(candidates), wire.MaxKnown)
		s.offered, candidates = candidates[:n], candidates[n:]
		if err := s.survey(ctx); err != nil {
			return plan.Decision{}, err
		}
		s.asOf = s.svc.Now()
		d, err := s.decide(ctx)
		if err == nil && d.Action == plan.Refuse && !searched {
			candidates, searched = s.findBases(ctx), true
			d, err = s.decide(ctx)
		}
		if err == nil && d.Action == plan.Refuse && len(candidates) == 0 {
			d, err = s.allowAfterFilteredRestore(ctx, d)
		}
		if err != nil {
			s.to.hangUp(ctx, err)
			return plan.Decision{}, err
		}
		if s.hasParent || len(candidates) == 0 {
			return d, nil
		}
		s.to.hangUp(ctx, &wire.Refusal{Code: wire.Cancelled, Text: "the source has more snapshots to offer"})
	}
}

// allowAfterFilteredRestore turns a refusal into a full run if the share has come back from a filtered copy since the
// replica's last run. Such a copy is never a parent, so the owner has no alternative to consider.
func (s *sending) allowAfterFilteredRestore(ctx context.Context, refusal plan.Decision) (plan.Decision, error) {
	restoration, isRestored, err := s.svc.Catalog.In(s.pool).Restoration(s.share)
	if err != nil || !isRestored {
		return refusal, err
	}
	inv, err := s.svc.Inventory.Refresh(ctx, peers.AskTimeout)
	if err != nil {
		return plan.Decision{}, err
	}
	replica, _ := inv.Copy(s.svc.Inventory.Task(s.task).Route())
	if replica.State != inventory.Intact || !restoration.Forks.LostIgnoredFilesOf(replica.Share) {
		return refusal, nil
	}
	return plan.Decision{Action: plan.Full, Reason: "the share was restored without its ignored files"}, nil
}

// survey learns what the target holds, and closes the earlier runs that the source did not see finish.
func (s *sending) survey(ctx context.Context) error {
	open, err := s.svc.Runs.Interrupted(s.svc.Store, state.Send, s.task.Name)
	if err != nil {
		return err
	}
	if s.have, err = s.askAndInherit(ctx, open); err != nil {
		return err
	}
	if s.ignoreCheckpoints {
		s.have.Partial = nil
	}
	if err := s.settle(open); err != nil {
		s.to.hangUp(ctx, err)
		return err
	}
	return nil
}

// findBases sets s.foreign and returns the snapshots of the share to offer to the
// target, newest first.
func (s *sending) findBases(ctx context.Context) []btrfs.UUID {
	own, ownErr := s.pool.SnapshotsOf(ctx, s.share.UUID)
	foreign, err := s.findForeign(ctx)
	ancestors, ancestorsErr := s.ancestors(ctx)
	if err := errors.Join(ownErr, ancestorsErr, err); err != nil { // the others can still serve
		s.svc.Log.Warn("not all snapshots of a share found", "task", s.task.Name, "err", err)
	}
	s.foreign = foreign

	all := slices.Concat(foreign, own)
	slices.SortStableFunc(all, func(a, b btrfs.Snapshot) int { return cmp.Compare(b.OTransID, a.OTransID) })
	var candidates []btrfs.UUID
	for _, snap := range all {
		if s.isOfShare(snap) {
			candidates = append(candidates, snap.Origin)
		}
	}
	for _, got := range ancestors {
		candidates = append(candidates, got.Origin)
	}
	return candidates
}

// findForeign lists the foreign snapshots that are of the share or in the replica.
func (s *sending) findForeign(ctx context.Context) ([]btrfs.Snapshot, error) {
	inReplica := origins(s.have)
	if len(inReplica) == 0 && !s.share.Received { // a first run should not read all subvolumes
		return s.pool.ForeignOf(ctx, s.share.UUID)
	}
	return s.pool.Foreign(ctx, func(snap btrfs.Snapshot) bool { return s.isOfShare(snap) || inReplica[snap.Origin] })
}

func (s *sending) isOfShare(snap btrfs.Snapshot) bool {
	return snap.ShareUUID == s.share.UUID && !s.share.Received
}

// useForeign adds the foreign snapshots that the target has to the possible parents.
func (s *sending) useForeign(now *plan.Situation, inReplica map[btrfs.UUID]bool) {
	for _, snap := range s.foreign {
		if !inReplica[snap.Origin] && !slices.Contains(s.have.Own, snap.Origin) {
			continue
		}
		parent := planned(snap)
		// The task cannot hold this snapshot, so it needs a new one even if the share is unchanged.
		parent.Former = inReplica[snap.Origin]
		now.Here, s.unmodified = append(now.Here, parent), append(s.unmodified, snap)
	}
}

// origins returns the set of snapshots that the target lists for the replica.
func origins(have wire.Have) map[btrfs.UUID]bool {
	set := make(map[btrfs.UUID]bool, len(have.Snapshots))
	for _, h := range have.Snapshots {
		set[h.UUID] = true
	}
	return set
}
