package api

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// placedByNaming returns the copies of other shares that policies will put on the target of a new task, because the task is the
// first to name that appliance. Call it before the task is added.
func (a *API) placedByNaming(ctx context.Context, ends tasks.Ends) ([]policy.Placed, error) {
	standings, err := a.svc.Policies.Standings()
	if err != nil {
		return nil, err
	}
	if standing, isOther := standings[ends.Target.ID]; !isOther || standing.Trust != state.TrustUndecided {
		return nil, nil
	}
	would, err := a.svc.Policies.SetTrust(ctx, ends.Target.ID, state.TrustGiven, true)
	if err != nil {
		return nil, fmt.Errorf("find the copies that wait for %s: %w", ends.Target.Name, err)
	}
	return slices.DeleteFunc(would.Placed, func(p policy.Placed) bool {
		return p.Target.Appliance != ends.Target.ID || p.Share.UUID == ends.Share.UUID
	}), nil
}

// withPlaced adds the result of placedByNaming to a change.
func (a *API) withPlaced(change control.TaskChange, placed []policy.Placed, target string) control.TaskChange {
	if len(placed) == 0 {
		return change
	}
	var shares []string
	for _, p := range placed {
		shares = append(shares, p.Share.Name)
	}
	change.Placed = a.showPlaced(placed)
	undo := hint.ApplianceTrust.For(target).Switch("--undo").Intro("To prevent that").Clause("To prevent that, withdraw the trust on its page")
	change.Caveats = append(change.Caveats,
		phrase.Sprintf("policies trust an appliance that you name, so %s also gets %s. %s", target, btrfs.Some(shares), undo))
	return change
}
