package source

import (
	"context"
	"errors"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// chooseBase settles the parent and the clone source of the stream. They depend on the snapshot to send, which
// plan.Next does not know if it has yet to be taken.
func (s *sending) chooseBase(ctx context.Context, d plan.Decision) (plan.Decision, error) {
	s.cloneFrom = btrfs.Snapshot{}
	isFull := d.Parent.IsZero()
	d, err := s.buildOnRelative(ctx, d)
	if err != nil || isFull {
		return d, err
	}
	d, err = s.avoidDivergedParent(ctx, d)
	if err != nil || d.Parent.IsZero() {
		return d, err
	}
	return d, s.cloneFromRevertedTo(ctx, d.Parent)
}

// avoidDivergedParent returns d without its parent if the kernel's stream would be wrong with it. That can happen
// when the parent is of a subvolume that the share has replaced, and both were written at the same time; see
// [btrfs.Pool.CanBeParent]. The stream then only clones data from it.
func (s *sending) avoidDivergedParent(ctx context.Context, d plan.Decision) (plan.Decision, error) {
	parent := s.known(d.Parent)
	isOfOtherShare := !d.Parent.IsZero() && parent.ShareUUID != s.snap.ShareUUID
	if !isOfOtherShare || s.isForwarding() { // replicas are written one after the other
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
		s.cloneFrom = parent
	}
	return plan.Decision{Action: plan.Full, Snapshot: d.Snapshot, Reason: parent.Name + " has diverged from the share"}, nil
}

// cloneFromRevertedTo makes the snapshot that the share was rolled back to the clone source of an increment.
func (s *sending) cloneFromRevertedTo(ctx context.Context, parent btrfs.UUID) error {
	reverted, err := s.revertedTo(ctx)
	if err != nil {
		return err
	}
	isOther := reverted.Origin != parent && reverted.Origin != s.snap.Origin
	if s.mayClone() && isOther {
		s.cloneFrom = reverted
	}
	return nil
}

// mayClone reports whether the stream may have a clone source. After damage or a failed attempt, plain data is safer.
func (s *sending) mayClone() bool {
	return s.have.Clones && !s.task.DeltaFailed && !s.isReplicaDamaged()
}

// mayBeBaseFailure reports whether a run that failed with err might succeed without its relative or clone source.
func (s *sending) mayBeBaseFailure(ctx context.Context, err error) bool {
	hasBase := s.relatives.forked != 0 || s.cloneFrom.ID != 0
	if !hasBase || ctx.Err() != nil {
		return false
	}
	if errors.As(err, new(*wire.Refusal)) {
		return runs.Refused(err, wire.IO) || runs.Refused(err, wire.BadStream) || runs.Refused(err, wire.NoParent)
	}
	return !errors.Is(err, stream.ErrLost) && !errors.Is(err, stream.ErrGoodbye) && !errors.Is(err, stream.ErrStalled)
}
