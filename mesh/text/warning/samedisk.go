package warning

import (
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// placesOnSameDisk warns about each place that would fail together with a pool that it protects. It gives only a notice
// while the shares have enough copies elsewhere.
func (svc *Service) placesOnSameDisk(me state.Appliance, inv *inventory.Inventory, shares []health.Protection) (list []control.Condition) {
	for _, t := range inv.TasksOf(svc.Me) {
		isListed := slices.ContainsFunc(list, func(c control.Condition) bool { return isAboutDiskOf(c, t) })
		if t.Disk == inventory.OtherDisk || !t.Phase.Runs() || isListed {
			continue
		}
		d := inventory.SameDiskDismissal(t)
		hints := hint.List{
			hint.Say("lsblk  # choose a place on another disk"),
			hint.NoticeDismiss.For(d.Code, d.Subject).Remark("to count it anyway"),
		}
		c := apiview.ConditionAt(control.Degraded, d.Code, phrase.Of(d.Subject), hints,
			"%s is on the same disk as pool %s, so its copies would be lost with the shares.", t.TargetPool, t.PoolName)
		c.Scope.Evidence = d.Text
		if !slices.ContainsFunc(shares, func(p health.Protection) bool { return svc.explains(c, inv, p) }) {
			c.Level = control.Note
			c.Text += " They count only if you dismiss this."
		}
		list = append(list, dismissible(me, c))
	}
	return list
}

func isAboutDiskOf(c control.Condition, t inventory.Task) bool {
	return t.Disk != inventory.OtherDisk && c.Subject == inventory.SameDiskDismissal(t).Subject
}
