package monitor

import (
	"strings"
	"time"

	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/view"
)

const codeMassChange = "guard.mass_change"

// guardConditions reports the mass changes in the replicas that this appliance sends or holds, and the
// local replicas that the guard cannot check.
func (svc *Service) guardConditions(inv *inventory.Inventory) (list []control.Condition) {
	for _, c := range inv.Copies() {
		if err := svc.Guard.Failure(c.ID); err != nil {
			list = append(list, view.Condition("guard.failed", c.Address, control.Degraded,
				[]string{shell.Command("btrmesh snapshot list %s", c.Address)},
				"retention of %s is suspended, because the mass-change guard failed: %v.", c.Address, err))
		}
		involved := c.ID.Source == svc.Me || c.ID.Holder == svc.Me
		if change := c.MassChange; involved && change.Snapshot != "" {
			list = append(list, view.Condition(codeMassChange, svc.copySubject(c), control.Degraded, svc.massChangeHints(inv, c),
				"%d of %d files in %s were deleted or rewritten. The earlier snapshot %s is pinned on %s until %s.",
				change.Lost, change.Files, c.Address, change.Snapshot, svc.View.Place(c),
				change.PinnedUntil.In(svc.Zone()).Format(time.DateOnly)))
		}
	}
	return list
}

func (svc *Service) massChangeHints(inv *inventory.Inventory, c inventory.Copy) []string {
	snapshot := c.MassChange.Snapshot
	as := strings.ReplaceAll(string(c.ID.Key), "/", "-") + "-" + snapshot // the holder lacks the enclosing share
	restore := svc.View.On(c.ID.Holder, shell.Command("sudo btrmesh replica restore %s --snapshot %s --as %s", c.Address, snapshot, as))
	if t, ok := inv.Writer(c.Route()); ok && c.ID.Source == svc.Me && t.Kind.OfShare() {
		restore = shell.Command("sudo btrmesh task restore %s --snapshot %s --as %s", t.Name, snapshot, as)
	}
	return []string{restore, svc.View.On(c.ID.Holder, shell.Command("sudo btrmesh replica acknowledge %s", c.Address))}
}
