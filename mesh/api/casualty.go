package api

import (
	"context"
	"fmt"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/core/control"
)

func (a *API) findCasualties(ctx context.Context) ([]revert.Casualty, error) {
	found, err := a.svc.Files.Casualties(ctx)
	if err != nil {
		return nil, err
	}
	var casualties []revert.Casualty
	for _, c := range found {
		target := revert.Target{Pool: c.PoolUUID, PoolName: c.Pool, Share: c.Share}
		casualties = append(casualties, revert.Casualty{Target: target, Loss: c.Loss, Err: c.Err})
	}
	return casualties, nil
}

// offerCasualties adds the shares that a rollback leaves out although the incident has probably hit them.
func offerCasualties(o *control.ShareOperation, result revert.Changes) {
	if result.CasualtiesErr != nil {
		o.Warnings = append(o.Warnings, hint.Say("the shares without an alarm were not checked: %s", problem.AsError(result.CasualtiesErr)))
	}
	for _, c := range result.Casualties {
		if c.Err != nil {
			o.Warnings = append(o.Warnings, hint.Say("the share %s has no alarm, but was not checked: %s", c.Share, problem.AsError(c.Err)))
			continue
		}
		address := c.PoolName + ":" + c.Share
		o.Offered = append(o.Offered, address)
		change := fmt.Sprintf("in the share %s, %d of %s were also deleted or rewritten, too few for an alarm",
			c.Share, c.Lost, quantity.Count(c.Files, "file"))
		o.Warnings = append(o.Warnings, step.RollBack(address, c.Snapshot).Introf("%s. If that was not your work, run", change))
		if c.PinErr != nil {
			o.Warnings = append(o.Warnings,
				hint.Say("snapshot %s of %s was not pinned: %s", phrase.Snapshot(c.Snapshot), c.Share, problem.AsError(c.PinErr)))
		}
	}
}

// ownDecisionHint says how to end the alarm of a local share that needs its own decision, or returns "".
func (a *API) ownDecisionHint(s snapshots.Subject) hint.Hint {
	for _, t := range a.svc.Inventory.ReportOf(a.Me).Tasks {
		isOfSubject := len(s.Tasks) > 0 && t.Name == s.Tasks[0].Name
		if isOfSubject && len(t.Alarms) == 1 && t.Alarms[0].NeedsOwnDecision() {
			return hint.Acknowledge.For(t.PoolName+":"+t.ShareName).With("--snapshot", t.Alarms[0].Snapshot).
				Introf("%s has not been rolled back, so its warning stays. If you made those changes, run", t.ShareName)
		}
	}
	return hint.Hint{}
}
