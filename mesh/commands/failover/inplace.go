package failover

import (
	"context"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// inPlace gives the former share the state c of the replica of o.
func (t *takingOver) inPlace(
	ctx context.Context, o *restore.Order, c restore.Choice, shares map[string]revert.BoundShare, former revert.BoundShare,
) (revert.Change, error) {
	r := *o.Replica
	if err := t.checkThaw(ctx, o.Pool, former.Share); err != nil {
		return revert.Change{}, err
	}
	o.As = former.Name
	o.Purpose = restore.ForPromotion
	o.Accept.Damage = false // salvaged files cannot be restored in place
	if err := o.Finder.Check(c, r.Address, o.Accept); err != nil {
		return revert.Change{}, err
	}
	notices, err := t.checkParts(o.Finder, r, c)
	if err != nil {
		return revert.Change{}, err
	}
	p := &revert.Plan{Fetcher: o.Fetcher, Kind: t.req.kind(), Source: r.Source, Notices: notices}
	c, err = t.spareUnsentParts(ctx, p, r, c, shares, former.Name)
	if err != nil {
		return revert.Change{}, err
	}
	described, err := o.Describe(ctx, c, nil)
	if err != nil {
		return revert.Change{}, err
	}
	if err := p.Match(ctx, o, shares, former, described); err != nil {
		return revert.Change{}, err
	}
	for _, step := range p.Steps {
		if err := t.completeStep(ctx, p, r, step); err != nil {
			return revert.Change{}, err
		}
	}
	s := revert.NewStaging(t.progress, t.dry)
	defer s.Close()
	if err := s.Stage(ctx, p); err != nil {
		return revert.Change{}, err
	}
	p.LeavesWork = p.LeavesWork || slices.ContainsFunc(p.Steps, t.mayDiscardWork)
	change := p.Describe()
	change.SavedUntil = t.Reverts.SavedPin(p).Until
	if t.dry {
		return change, nil
	}
	change.Notices = append(change.Notices, o.PinAttacked(ctx, c)...)
	begun, err := t.Reverts.Begin(ctx, p)
	if err != nil {
		return revert.Change{}, err
	}
	err = t.Reverts.Finish(ctx, &begun, t.progress)
	change.Saved = begun.Saved
	change.Notices = append(change.Notices, begun.Notices()...)
	return change, err
}

// completeStep adds the two replicas of a subvolume to its step, and looks for work that the source never received.
func (t *takingOver) completeStep(ctx context.Context, p *revert.Plan, root inventory.Replica, step *revert.Step) error {
	if step == p.Root() {
		step.Replica = root.Share
	} else if inner, found := p.Finder.StoredReplica(root, step.Snapshot.Share); found && step.HasSnapshot() {
		step.Replica = inner.Share
	}
	for _, own := range step.Live.Tasks {
		if own.Target != root.ID.Source {
			continue
		}
		promotion := t.promotionOf(own)
		writesElsewhere := lifecycle.PhaseOf(own) == task.Active && promotion.Name == "" && len(step.Live.Tasks) > 1
		switch {
		case !promotion.Snapshot.IsZero():
			step.Ends = model.Promotion{Share: promotion.Subvolume, Snapshot: promotion.Snapshot}
		case step.Ends.Share.IsZero() && !writesElsewhere: // the source was lost before it reported the promotion
			step.Ends = model.Promotion{Share: step.Snapshot.Share, Snapshot: own.Base}
		}
		if !step.HasSnapshot() || writesElsewhere {
			continue
		}
		role := t.table.Of(own).Role
		wasUsedMeanwhile := role == shares.Copy || (role == shares.Live && promotion.Name == "")
		p.KeepSaved = p.KeepSaved || wasUsedMeanwhile
		conflicts, err := t.Tasks.Conflicts(ctx, own)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil: // there is no base to compare with
			p.KeepSaved = true
		case conflicts.Count > 0:
			p.LeavesWork = true
			p.Notices = append(p.Notices, finding.Notice{Part: step.Path, Finding: finding.UnsentWork{Appliance: root.From, Count: conflicts.Count}})
		}
	}
	return nil
}

// mayDiscardWork reports whether a staged step replaces files with a state that does not descend from the last one that was sent,
// as after a failover that passed over a damaged snapshot. The same applies if none was sent, or only through a relay.
func (t *takingOver) mayDiscardWork(step *revert.Step) bool {
	isBypassed := func(own state.Task) bool {
		writer, _ := t.Inventory.Current().Writer(t.Inventory.Task(own).Route())
		hasSentMore := model.Compare(step.Snapshot.Position(), writer.BasePosition) == model.Diverged
		return own.Target == t.req.Source.ID && (hasSentMore || own.Base.IsZero())
	}
	wasOnlyRelayed := len(step.Live.Tasks) > 0 && !t.sendsToSource(step.Live.Tasks)
	return step.Files.Replaced+step.Files.Removed > 0 && (wasOnlyRelayed || slices.ContainsFunc(step.Live.Tasks, isBypassed))
}
