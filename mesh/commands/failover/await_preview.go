package failover

import (
	"context"
	"slices"

	"btrmesh/internal/seq"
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
	tasks = seq.Filter(tasks, func(own state.Task) bool { return own.Target == source.ID })
	for _, s := range slices.SortedFunc(slices.Values(sharetree.SharesOf(t.senders())), byName) {
		change := revert.Change{Share: s.Operand(), From: source.Name}
		plan := &revert.Plan{Kind: t.req.kind()}
		for _, standIn := range s.WithParts() {
			i := slices.IndexFunc(tasks, func(own state.Task) bool { return t.promotionOf(own).Name == standIn.Name })
			if i < 0 {
				continue
			}
			change.InPlace = true
			conflicts, err := t.Tasks.Conflicts(ctx, tasks[i])
			switch {
			case ctx.Err() != nil:
				return nil, context.Cause(ctx)
			case err != nil: // there is no base to compare with
				plan.KeepSaved = true
			case conflicts.Count > 0:
				plan.LeavesWork = true
				unsent := finding.UnsentWork{Appliance: source.Name, Count: conflicts.Count}
				notice := finding.Of(unsent)
				if standIn != s {
					notice.Part, _ = s.PathOfPart(standIn)
				}
				change.Notices = append(change.Notices, notice)
			}
		}
		if change.InPlace {
			change.SavedUntil = t.Reverts.SavedPin(plan).Until
		}
		changes = append(changes, change)
	}
	return changes, nil
}
