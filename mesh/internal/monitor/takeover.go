package monitor

import (
	"slices"

	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/internal/view"
	"btrmesh/state/task"
)

// takeoverNotes reports the local shares that another appliance has taken over without a handover, so that clients
// can still write to them. Once one does, the share has diverged, which has its own warning.
func (svc *Service) takeoverNotes(inv *inventory.Inventory) (notes []control.Condition) {
	left := seq.Filter(inv.Tasks(), func(t inventory.Task) bool {
		replica, _ := inv.Copy(t.Route())
		isPromoted := replica.State == inventory.Promoted && replica.Share == t.Share.Subvolume
		return t.Share.Appliance == svc.Me && t.Target != svc.Me && t.Phase == task.Retired && t.Drift == "" && isPromoted
	})
	for _, t := range left {
		if slices.ContainsFunc(left, func(outer inventory.Task) bool { return movesWith(t, outer) }) {
			continue
		}
		standIn := svc.Peers.NameOf(t.Target)
		hints := []string{
			"to take it back, first " + svc.View.On(t.Target, shell.Command("sudo btrmesh handover %s --to %s", t.ShareName, svc.Name())),
			shell.Command("then: sudo btrmesh failback %s --from %s", t.ShareName, standIn),
		}
		note := view.Condition("share.taken_over", t.PoolName+":"+t.ShareName, control.Note, hints,
			"%s is live on %s, which took it over without a handover. Keep clients away from the old share here.", t.ShareName, standIn)
		note.Scope = noteScope(note.Code, t.ShareName, "shares are live on another appliance, so keep clients away from the old ones here")
		notes = append(notes, note)
	}
	return notes
}
