package failover

import (
	"context"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// previewAwaited describes the shares whose last changes have yet to arrive. Their new state is unknown, but the work that
// would leave a former share is not.
func (t *takingOver) previewAwaited(ctx context.Context) (changes []revert.Change, _ error) {
	tasks, err := state.Read(t.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, err
	}
	source := t.req.Source
	for _, s := range slices.SortedFunc(slices.Values(sharetree.SharesOf(t.senders())), byName) {
		change := revert.Change{Share: s.Operand(), From: source.Name}
		plan := &revert.Plan{Kind: t.req.kind()}
		for _, own := range tasks {
			part, isInside := filetree.Rel(s.Name, t.promotionOf(own).Name)
			if own.Target != source.ID || !isInside {
				continue
			}
			change.InPlace = true
			conflicts, err := t.Tasks.Conflicts(ctx, own)
			switch {
			case ctx.Err() != nil:
				return nil, context.Cause(ctx)
			case err != nil: // there is no base to compare with
				plan.KeepSaved = true
			case conflicts.Count > 0:
				plan.LeavesWork = true
				unsent := finding.UnsentWork{Appliance: source.Name, Count: conflicts.Count}
				change.Notices = append(change.Notices, finding.Notice{Part: part, Finding: unsent})
			}
		}
		if change.InPlace {
			change.SavedUntil = t.Reverts.SavedPin(plan).Until
		}
		changes = append(changes, change)
	}
	return changes, nil
}
