package apiview

import (
	"fmt"

	"btrmesh/internal/hint"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/placement"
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
	for _, to := range b.Policy.Targets {
		keep = keep.With("--to", svc.Target(to))
	}
	return keep.Intro("to keep it")
}
