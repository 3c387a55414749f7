package warning

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
)

// addSilentSources adds its own shares to the warning about each member that is offline, and the ways to bring them back.
func (svc *Service) addSilentSources(list []control.Condition, shares []health.Protection) {
	for i, c := range list {
		if c.Code != warncode.ApplianceOffline {
			continue
		}
		own := seq.Filter(shares, func(p health.Protection) bool {
			return svc.Peers.NameOf(p.Share.Appliance) == c.Subject && p.Node.IsInUse()
		})
		if len(own) == 0 {
			continue
		}
		var names []string
		for _, p := range own {
			names = append(names, p.Name)
		}
		roots := sharetree.OfNames(names).RootNames()
		unavailable := "shares " + btrfs.Some(roots) + " are unavailable."
		if len(roots) == 1 {
			unavailable = "share " + roots[0] + " is unavailable."
		}
		list[i].Text = phrase.Sprintf("%s, so its %s", c.Text.Clause(), unavailable)
		list[i].Scope.Summary = phrase.Sprintf("%s, so its own shares are unavailable", cmp.Or(c.Scope.Summary, c.Text.Clause()))
		list[i].Scope.Shares = append(c.Scope.Shares, names...)
		if steps := svc.View.Adviser.ForSilentSource(own[0].Share.Appliance, own); len(steps) > 0 {
			list[i].Hints = c.Hints.Without(step.InviteSuccessor(c.Subject)).Append(steps...)
		}
	}
}

// addStoppedShares adds the shares that this appliance sends or receives to the warning that its service is off.
func (svc *Service) addStoppedShares(list []control.Condition, shares []health.Protection) {
	off := slices.IndexFunc(list, func(c control.Condition) bool { return c.Code == warncode.ServiceOff })
	if off < 0 {
		return
	}
	passesHere := func(t inventory.Task) bool { return t.Share.Appliance == svc.Me || t.Target == svc.Me }
	for _, p := range shares {
		if slices.ContainsFunc(p.Tasks, passesHere) {
			list[off].Scope.Shares = append(list[off].Scope.Shares, p.Name)
		}
	}
}
