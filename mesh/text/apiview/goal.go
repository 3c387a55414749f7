package apiview

import (
	"cmp"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
)

// goalProblem explains how a share falls short of its policy. It returns "" if its problem is a different one.
func (svc *Service) goalProblem(p health.Protection) (problem string, fix hint.Hint) {
	show := svc.On(p.Share.Appliance, hint.PolicyShow.For(p.Goal.Policy))
	if len(p.UnsafeNested) > 0 {
		if p.Goal.Policy == "" {
			show = svc.On(p.Share.Appliance, hint.TaskList)
		}
		return "its nested subvolumes are not all safe: " + btrfs.Some(p.UnsafeNested), show
	}
	unplaced := p.Goal.Wanted > 0 && len(p.Tasks) == 0
	if p.Status != health.TooFewCopies && !unplaced {
		return "", hint.Hint{}
	}
	count := fmt.Sprintf("%d of %d copies; ", p.CurrentCopies(), p.Goal.Wanted)
	if p.Goal.IsShort() {
		return count + p.Goal.Shortage, hint.First(p.Goal.Hint, show)
	}
	for _, t := range p.Tasks {
		if slices.ContainsFunc(p.Copies, func(c health.Copy) bool { return c.Route() == t.Route() && c.IsCurrent() }) {
			continue
		}
		target := svc.Peers.NameOf(t.Target)
		if vault, isVault := model.VaultOf(t.TargetPool); isVault {
			target = "vault " + vault
		}
		if t.Target != svc.Me && !svc.Peers.Get(t.Target).Online {
			return count + target + " is offline", hint.Ping.For(target)
		}
		return count + cmp.Or(copyDefect(p, t, target), t.Failure, target+" has no current copy yet"),
			svc.On(p.Share.Appliance, hint.TaskShow.For(t.Name))
	}
	return count + "one of its tasks is disabled", svc.On(p.Share.Appliance, hint.TaskList.Switch("--disabled"))
}

// copyDefect says why the copy that t writes on target does not count, whatever its age. It may return "".
func copyDefect(p health.Protection, t inventory.Task, target string) string {
	for _, c := range p.Copies {
		switch {
		case c.Route() != t.Route():
		case c.State == inventory.Promoted:
			return "the copy on " + target + " was made live"
		case c.State == inventory.Damaged:
			return "the copy on " + target + " is damaged"
		case c.State == inventory.Unconfirmed:
			return "the recovery key of " + target + " is not confirmed"
		case c.State == inventory.Modified:
			return "the copy on " + target + " was modified"
		case len(c.Missing) > 0:
			return "the copy on " + target + " has missing or damaged nested subvolumes: " + btrfs.Some(c.Missing)
		}
	}
	return ""
}
