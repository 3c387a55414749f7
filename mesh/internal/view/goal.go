package view

import (
	"cmp"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/shell"
	"btrmesh/mesh/internal/health"
)

// goalProblem explains how a share falls short of its policy. It returns "" if its problem is a different one.
func (svc *Service) goalProblem(p health.Protection) (problem, hint string) {
	show := svc.On(p.Share.Appliance, shell.Command("btrmesh policy show %s", p.Goal.Policy))
	if len(p.UnsafeNested) > 0 {
		if p.Goal.Policy == "" {
			show = svc.On(p.Share.Appliance, "btrmesh task list")
		}
		return "its nested subvolumes are not all safe: " + btrfs.Some(p.UnsafeNested), show
	}
	unplaced := p.Goal.Wanted > 0 && len(p.Tasks) == 0
	if p.Status != health.TooFewCopies && !unplaced {
		return "", ""
	}
	count := fmt.Sprintf("%d of %d copies; ", p.CurrentCopies(), p.Goal.Wanted)
	if p.Goal.Shortage != "" {
		return count + p.Goal.Shortage, cmp.Or(p.Goal.Hint, show)
	}
	for _, t := range p.Tasks {
		if slices.ContainsFunc(p.Copies, func(c health.Copy) bool { return c.Route() == t.Route() && c.IsCurrent() }) {
			continue
		}
		target := svc.Peers.NameOf(t.Target)
		if t.Target != svc.Me && !svc.Peers.Get(t.Target).Online {
			return count + target + " is offline", shell.Command("btrmesh ping %s", target)
		}
		return count + cmp.Or(t.Failure, target+" has no current copy yet"),
			svc.On(p.Share.Appliance, shell.Command("btrmesh task show %s", t.Name))
	}
	return count + "one of its tasks is disabled", svc.On(p.Share.Appliance, "btrmesh task list --disabled")
}
