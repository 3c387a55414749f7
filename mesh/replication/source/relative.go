package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// A share that was snapshotted from another has data in common with it and with its other descendants. Its first
// copy builds on a snapshot of such a relative, if the target's pool has one.
//
// plan.Next does not know of relatives, and the task never holds one: a relative is no version of the share.

// relative is a source snapshot of another share that has a common ancestor with the share of a run.
type relative struct {
	btrfs.Snapshot
	btrfs.Kinship
	release func() // allows its deletion again
}

// relatives is the part of a run's state that concerns relatives. It is zero except in a first copy.
type relatives struct {
	offered []relative // closest first
	forked  uint64     // of the relative that is the stream's parent, or 0
}

func (r *relatives) origins() (origins []btrfs.UUID) {
	for _, rel := range r.offered {
		origins = append(origins, rel.Origin)
	}
	return origins
}

// releaseExcept allows the deletion of all offered snapshots but one, which may be zero.
func (r *relatives) releaseExcept(keep btrfs.UUID) {
	for _, rel := range r.offered {
		if rel.UUID != keep {
			rel.release()
		}
	}
}

// compareKinship sorts the closer relation first. The later two subvolumes forked, the more they have in common.
func compareKinship(a, b btrfs.Kinship) int {
	return cmp.Or(cmp.Compare(b.Forked, a.Forked), cmp.Compare(a.Steps, b.Steps))
}

// findRelatives prepares a first copy. It returns an [*awaitsRelativeError] if the run should follow the first copy
// of a relative. The caller must call leaveRelatives.
func (s *sending) findRelatives(ctx context.Context) error {
	s.relatives.releaseExcept(btrfs.UUID{})
	s.relatives = relatives{}
	isFirst := s.task.LastCommitted == "" && lifecycle.KindOf(s.task) == lifecycle.Replicate
	if !isFirst {
		return nil
	}
	wantsOwnData := s.task.FullRequested || s.task.DeltaFailed
	if wantsOwnData {
		return s.svc.firstCopies.begin(s.task.Name, nil, nil)
	}
	err := s.searchRelatives(ctx)
	if err == nil || errors.As(err, new(*awaitsRelativeError)) {
		return err
	}
	s.svc.Log.Warn("related shares not found; sending all data", "task", s.task.Name, "err", err)
	return nil
}

func (s *sending) searchRelatives(ctx context.Context) error {
	mayHave, err := s.pool.MayHaveRelatives(ctx, s.share.UUID)
	if err != nil {
		return err
	}
	if !mayHave { // the usual case, which should not cost a pass over all subvolumes and tasks
		return s.svc.firstCopies.begin(s.task.Name, nil, nil)
	}
	ancestry, err := s.pool.Ancestry(ctx)
	if err != nil {
		return err
	}
	family, err := s.family(ancestry)
	if err != nil {
		return err
	}
	if err := s.awaitRelatives(ancestry, family); err != nil || len(family) == 0 {
		return err
	}
	if family, err = s.family(ancestry); err != nil { // a relative may have committed meanwhile
		return err
	}
	return s.offerRelatives(ctx, family)
}

// leaveRelatives ends what findRelatives began.
func (s *sending) leaveRelatives() {
	s.relatives.releaseExcept(btrfs.UUID{})
	s.svc.endFirstCopy(s.task.Name)
}

// relatedTask is a task that sends a relative of a share to the same pool.
type relatedTask struct {
	state.Task
	btrfs.Kinship
}

// family returns the related tasks, closest first.
func (s *sending) family(ancestry btrfs.Ancestry) ([]relatedTask, error) {
	tasks, err := state.Read(s.svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	var family []relatedTask
	for _, t := range tasks {
		sameRoute := t.Pool == s.task.Pool && t.Target == s.task.Target && t.TargetPool == s.task.TargetPool
		if !sameRoute || lifecycle.KindOf(t) != lifecycle.Replicate {
			continue
		}
		if kinship, ok := ancestry.Kinship(s.share.UUID, t.ShareUUID); ok {
			family = append(family, relatedTask{t, kinship})
		}
	}
	slices.SortStableFunc(family, func(a, b relatedTask) int { return compareKinship(a.Kinship, b.Kinship) })
	return family, nil
}

// offerRelatives selects the snapshots to offer, and protects them from deletion. For each task those are the
// one nearest to the fork, and the newest common one in case the target has pruned the other.
func (s *sending) offerRelatives(ctx context.Context, family []relatedTask) error {
	all, err := s.pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return err
	}
	ancestry, err := s.pool.Ancestry(ctx) // after the listing, so that it has every snapshot
	if err != nil {
		return err
	}
	var candidates []relative
	for _, t := range family {
		var held []relative
		for _, snap := range catalog.HeldBy(all, t.Name) {
			kinship, ok := ancestry.Kinship(s.share.UUID, snap.UUID)
			if ok && snap.ShareUUID == t.ShareUUID && snap.Origin == snap.UUID {
				held = append(held, relative{Snapshot: snap, Kinship: kinship})
			}
		}
		slices.SortFunc(held, s.compareRelatives)
		for i, rel := range held {
			if i == 0 || rel.Origin == t.Base {
				candidates = append(candidates, rel)
			}
		}
	}
	slices.SortFunc(candidates, s.compareRelatives)
	for _, rel := range candidates[:min(len(candidates), wire.MaxRelatives)] {
		rel.release = s.svc.Catalog.InUse.Acquire(rel.UUID)
		// A snapshot that is gone or unreadable is the concern of its own task.
		if unmodified, err := s.pool.IsAsTaken(ctx, rel.Snapshot); err != nil || !unmodified {
			rel.release()
			continue
		}
		s.relatives.offered = append(s.relatives.offered, rel)
	}
	return nil
}

// compareRelatives sorts the best base first: that of an interrupted run, and then the closest.
func (s *sending) compareRelatives(a, b relative) int {
	switch s.task.Relative {
	case a.Origin:
		return -1
	case b.Origin:
		return 1
	}
	return cmp.Or(compareKinship(a.Kinship, b.Kinship), cmp.Compare(a.OTransID, b.OTransID))
}

// usableRelatives returns the offered snapshots that the target has accepted, best first.
func (s *sending) usableRelatives() []relative {
	return slices.DeleteFunc(slices.Clone(s.relatives.offered), func(rel relative) bool {
		return !slices.Contains(s.have.Relatives, rel.Origin)
	})
}

// plannedPartial converts a checkpoint for package plan, to which a stream that builds on a relative is a full one.
func (s *sending) plannedPartial(p wire.Partial) plan.Partial {
	if slices.ContainsFunc(s.usableRelatives(), func(rel relative) bool { return rel.Origin == p.Parent }) {
		p.Parent = btrfs.UUID{}
	}
	return plan.Partial(p)
}

// buildOnRelative returns d with a relative as its parent, or makes one the clone source, if d is a first copy.
// The snapshot to send must have been chosen.
func (s *sending) buildOnRelative(ctx context.Context, d plan.Decision) (plan.Decision, error) {
	var base relative
	var isParent bool
	switch usable := s.usableRelatives(); {
	case len(usable) == 0 || !d.Parent.IsZero():
	case d.Action == plan.Resume:
		base, isParent = s.resumedRelative(d, usable)
	default:
		base, isParent = s.chooseRelative(ctx, usable)
	}
	s.relatives.releaseExcept(base.UUID)
	if isParent {
		d.Parent = base.Origin
		s.relatives.forked = base.Forked
		s.unmodified = append(s.unmodified, base.Snapshot)
	} else {
		s.cloneFrom = base.Snapshot
	}
	if base.Origin == s.task.Relative {
		return d, nil
	}
	s.svc.Log.Debug("base of a first copy chosen", "task", s.task.Name, "snapshot", base.Origin.String(), "as_parent", isParent)
	return d, s.svc.Store.Update(func(tx *state.Tx) error {
		return s.change(tx, func(t *state.Task) { t.Relative = base.Origin })
	})
}

// chooseRelative prefers a parent, which also saves metadata and small files, to a clone source.
func (s *sending) chooseRelative(ctx context.Context, usable []relative) (base relative, isParent bool) {
	const maxTries = 3 // each reads the metadata that has changed since the fork
	for _, rel := range usable[:min(len(usable), maxTries)] {
		if rel.Forked != usable[0].Forked {
			break // it has less data in common
		}
		forked := min(rel.Forked, s.snap.OTransID) // a backlog may begin before the relative was made
		ok, err := s.pool.CanBeParent(ctx, s.snap.UUID, rel.UUID, forked)
		if err != nil {
			s.svc.Log.Warn("related snapshot not readable; sending all data", "task", s.task.Name, "err", err)
			return relative{}, false
		}
		if ok {
			return rel, true
		}
	}
	return usable[0], false
}

// resumedRelative returns the base of the interrupted stream, or zero.
func (s *sending) resumedRelative(d plan.Decision, usable []relative) (base relative, isParent bool) {
	origin := s.task.Relative
	for _, p := range s.have.Partial {
		if p.Snapshot == d.Snapshot && !p.Parent.IsZero() {
			origin, isParent = p.Parent, true
		}
	}
	if i := slices.IndexFunc(usable, func(rel relative) bool { return rel.Origin == origin }); i >= 0 {
		return usable[i], isParent
	}
	return relative{}, false
}
