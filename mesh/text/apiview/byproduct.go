package apiview

import (
	"fmt"
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
)

// KeepHint returns the command that names a by-product in a policy like the one that skips it.
func (svc *Service) KeepHint(b policy.ByProduct) hint.Hint {
	name := plan.TaskName(b.Share.Name, "kept", func(string) bool { return false })
	keep := hint.PolicyAdd.For(name).With("--share", placement.Literal(b.Share.PoolName+":"+b.Share.Name)).
		With("--every", input.SecondsText(b.Policy.Settings.EverySeconds))
	if len(b.Policy.Targets) == 0 {
		keep = keep.With("--copies", fmt.Sprint(b.Policy.Copies))
	}
	if b.Policy.Settings.MayBeAway() {
		keep = keep.With("--away", setting.AwayText(b.Policy.Settings))
	}
	for _, to := range svc.placesFor(b) {
		keep = keep.With("--to", svc.Target(to))
	}
	return keep.Intro("to keep it")
}

// placesFor returns the targets of the policy that skips b. If all are unplugged, it prefers a place that is at hand and
// receives the original of b.
func (svc *Service) placesFor(b policy.ByProduct) []state.PolicyTarget {
	inv := svc.Inventory.Current()
	var atHand []state.PolicyTarget
	for _, t := range inv.TasksOf(svc.Me) {
		isOfOriginal := t.Pool == b.Share.Pool && t.ShareName == b.Share.Original && t.Kind == lifecycle.Replicate
		if isOfOriginal && t.Phase.Runs() && !inv.IsAway(t) {
			atHand = append(atHand, state.PolicyTarget{Appliance: t.Target, Pool: t.TargetPool})
		}
	}
	isAtHand := func(to state.PolicyTarget) bool { return slices.Contains(atHand, to) }
	if !b.Policy.Settings.MayBeAway() || len(atHand) == 0 || slices.ContainsFunc(b.Policy.Targets, isAtHand) {
		return b.Policy.Targets
	}
	return atHand[:1]
}
