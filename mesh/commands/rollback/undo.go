package rollback

import (
	"cmp"
	"context"
	"path"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/finding"
)

// planUndo plans the return to the state that the last rollback of a share has pinned.
func (r *rollingBack) planUndo(ctx context.Context, in rollbackPool, live revert.BoundShare, folder string) error {
	last, found := in.toUndo(live, folder)
	folder = cmp.Or(folder, last.Folder)
	subject := path.Join(live.Name, folder)
	if in.finder.HasOwn(live.UUID, last.FirstSaved) {
		r.result.Notices = append(r.result.Notices, finding.Notice{Share: subject, Finding: finding.EarlierRollback{Snapshot: last.FirstSaved}})
	}
	switch {
	case !found:
		return problem.Errorf(problem.CodeSnapshotNotFound, "%s has no rollback to undo.", subject).
			Hint(hint.SnapshotList.For(live.Name))
	case last.Kind.IsTakeover():
		return in.refuseUndoOfTakeover(live, last)
	case last.Kind == model.Undone && last.Finished:
		r.addUnchanged(in, live, folder)
		return nil
	}
	o := r.orderOf(in, live.Tasks[0], live.Name, restore.Selector{Text: last.Saved})
	p := &revert.Plan{Fetcher: o.Fetcher, Kind: model.Undone, Folder: folder, Notices: revert.InterimPins(in.finder, last)}
	for _, part := range last.Parts {
		name := path.Join(live.Name, part.Path)
		step := &revert.Step{Path: part.Path, Live: in.shares[name]}
		previous := part.Saved
		if last.Kind == model.Undone {
			previous = part.To
		}
		switch saved, exists := in.finder.OwnByLocal(previous); {
		case part.To.IsZero():
		case previous.IsZero():
			p.Notices = append(p.Notices, finding.Notice{Part: part.Path, Finding: finding.PartIsNewer{}})
		case !exists:
			return problem.Errorf(problem.CodeSnapshotNotFound, "the state of %s before the rollback, snapshot %s, has been deleted.",
				name, phrase.Snapshot(last.Saved)).
				Hint(hint.SnapshotList.For(live.Name))
		default:
			step.Snapshot = saved.Snapshot
		}
		if step.IsLive() || step.HasSnapshot() {
			p.Steps = append(p.Steps, step)
		}
	}
	p.AddNewerParts(in.shares)
	saved := restore.Choice{Root: p.Root().Snapshot, Named: true}
	for _, step := range seq.Filter(p.Steps[1:], (*revert.Step).HasSnapshot) {
		saved.Parts = append(saved.Parts, nesting.Part{Path: step.Path, State: nesting.Found, Snapshot: step.Snapshot, Exact: true})
	}
	described, err := o.Describe(ctx, saved, nil)
	if err != nil {
		return err
	}
	p.Chosen = described.Plan
	r.plans = append(r.plans, p)
	return p.CheckNoOtherReversion()
}

// refuseUndoOfTakeover returns the error for a share whose last reversion was a failover or failback.
func (in rollbackPool) refuseUndoOfTakeover(live revert.BoundShare, last model.Reversion) error {
	e := problem.Errorf(problem.CodeSnapshotNotFound, "the last change of %s was a %s, not a rollback.", live.Name, last.Kind)
	if !in.finder.HasOwn(live.UUID, last.Saved) {
		return e.Fact("the state before it, snapshot %s, is no longer in this pool", phrase.Snapshot(last.Saved)).
			Hint(hint.SnapshotList.For(live.Name))
	}
	return e.Hint(step.RollBack(live.Name, last.Saved).Remark("returns to the state before it"))
}

// toUndo returns the last reversion of a folder or, for "", the last one anywhere in the share.
func (in rollbackPool) toUndo(live revert.BoundShare, folder string) (model.Reversion, bool) {
	if folder == "" {
		return in.reversions.Of(live.UUID)
	}
	return in.reversions.OfFolder(live.UUID, folder)
}
