package apiview

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
)

// goalProblem explains how a share falls short of its policy. It returns "" if its problem is a different one.
func (svc *Service) goalProblem(p health.Protection) (problem phrase.Text, fix hint.Hint) {
	show := svc.On(p.Share.Appliance, hint.PolicyShow.For(p.Goal.Policy))
	if len(p.UnsafeNested) > 0 {
		if p.Goal.Policy == "" {
			show = svc.On(p.Share.Appliance, hint.TaskList)
		}
		return "its nested subvolumes are not all safe: " + phrase.Of(btrfs.Some(p.UnsafeNested)), show
	}
	unplaced := p.Goal.Wanted > 0 && len(p.Tasks) == 0
	if p.Status != health.TooFewCopies && !unplaced {
		return "", hint.Hint{}
	}
	count := phrase.Sprintf("%d of %d copies; ", p.CurrentCopies(), p.Goal.Wanted)
	if p.Goal.IsShort() {
		return count + phrase.Of(p.Goal.Shortage), hint.First(p.Goal.Hint, show)
	}
	for _, c := range p.AllCopies() {
		if c.IsCurrent() || !slices.ContainsFunc(p.Tasks, func(t inventory.Task) bool { return t.Route() == c.Route() }) {
			continue
		}
		target := svc.Peers.NameOf(c.ID.Holder)
		if vault, isVault := model.VaultOf(c.PoolName); isVault {
			target = "vault " + vault
		}
		if c.ID.Holder != svc.Me && !svc.Peers.Get(c.ID.Holder).Online {
			return count + phrase.Of(target) + " is offline", hint.Ping.For(target)
		}
		return count + svc.copyDefect(c, target), svc.On(p.Share.Appliance, hint.TaskShow.For(c.Writer.Name))
	}
	return count + "one of its tasks is disabled", svc.On(p.Share.Appliance, hint.TaskList.Switch("--disabled"))
}

// copyDefect says why the copy on target does not count.
func (svc *Service) copyDefect(c health.Copy, target string) phrase.Text {
	switch state := c.Health.State; state {
	case copystate.Copying:
		return phrase.Sprintf("%s has no current copy yet", target)
	case copystate.Refused, copystate.Failed:
		return svc.copyText(c)
	case copystate.Promoted:
		return phrase.Sprintf("the copy on %s was made live", target)
	default:
		return phrase.Sprintf("the copy on %s is %s, because %s", target, string(state), svc.copyText(c))
	}
}
