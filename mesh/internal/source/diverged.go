package source

import (
	"context"
	"fmt"

	"btrmesh/mesh/plan"
)

// avoidDivergedParent returns d without its parent if the kernel's stream would be wrong with it. That can happen
// when the parent is of a subvolume that the share has replaced, and both were written at the same time; see
// [btrfs.Pool.CanBeParent]. The stream then only clones data from it. The snapshot to send must have been chosen.
func (s *sending) avoidDivergedParent(ctx context.Context, d plan.Decision) (plan.Decision, error) {
	parent := s.known(d.Parent)
	isOfOtherShare := !d.Parent.IsZero() && parent.ShareUUID != s.snap.ShareUUID
	if !isOfOtherShare || s.isForwarding() || s.relatives.isUsed() { // replicas are written one after the other
		return d, nil
	}
	ancestry, err := s.pool.Ancestry(ctx)
	if err != nil {
		return d, err
	}
	kinship, areRelated := ancestry.Kinship(s.snap.UUID, parent.UUID)
	if !areRelated || ancestry.IsAncestor(parent.UUID, s.snap.UUID) {
		return d, nil
	}
	isFit, err := s.pool.CanBeParent(ctx, s.snap.UUID, parent.UUID, kinship.Forked)
	if err != nil {
		return d, fmt.Errorf("check parent %s: %w", parent.Name, err)
	}
	if isFit {
		return d, nil
	}
	s.svc.Log.Info("the common snapshot has diverged from the share; sending a full stream", "task", s.task.Name, "snapshot", parent.Name)
	if s.mayClone() && parent.UUID == parent.Origin {
		s.relatives.cloneSource = parent.UUID
	}
	return plan.Decision{Action: plan.Full, Snapshot: d.Snapshot, Reason: parent.Name + " has diverged from the share"}, nil
}
