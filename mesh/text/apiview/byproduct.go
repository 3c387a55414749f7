package apiview

import (
	"fmt"
	"slices"
	"strings"

	"btrmesh/internal/shell"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
)

// KeepHint returns the command that names a by-product in a policy like the one that skips it.
func (svc *Service) KeepHint(b policy.ByProduct) string {
	name := plan.TaskName(b.Share.Name, "kept", func(string) bool { return false })
	words := []string{shell.Command("to keep it: sudo btrmesh policy add %s --share %s --every %s",
		name, placement.Literal(b.Share.PoolName+":"+b.Share.Name), input.SecondsText(b.Policy.Settings.EverySeconds))}
	if len(b.Policy.Targets) == 0 {
		words = append(words, fmt.Sprintf("--copies %d", b.Policy.Copies))
	}
	if b.Policy.Settings.MayBeAway() {
		words = append(words, shell.Command("--away %s", setting.AwayText(b.Policy.Settings)))
	}
	for _, to := range svc.placesFor(b) {
		words = append(words, shell.Command("--to %s", svc.Target(to)))
	}
	return strings.Join(words, " ")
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
