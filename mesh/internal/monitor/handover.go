package monitor

import (
	"slices"
	"strings"

	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/internal/view"
	"btrmesh/state/task"
)

// handoverNotes reports the shares that are between a handover and its promotion, and therefore writable nowhere.
func (svc *Service) handoverNotes(inv *inventory.Inventory) (notes []control.Condition) {
	moving := seq.Filter(inv.Tasks(), func(t inventory.Task) bool {
		replica, exists := inv.Copy(t.Route())
		involved := t.Share.Appliance == svc.Me || t.Target == svc.Me
		return involved && t.Phase.InHandover() && t.Drift == "" && exists && replica.State != inventory.Promoted
	})
	for _, t := range moving {
		if slices.ContainsFunc(moving, func(outer inventory.Task) bool { return movesWith(t, outer) }) {
			continue
		}
		isPending := func(other inventory.Task) bool { return other.Phase == task.HandingOver && movesWith(other, t) }
		complete := t.Phase == task.HandedOver && !slices.ContainsFunc(moving, isPending)
		note := svc.handoverNote(inv, t, complete)
		note.Scope = noteScope(note.Code, t.ShareName, "shares are read-only, because their handover has not ended in a promotion yet")
		notes = append(notes, note)
	}
	return notes
}

// movesWith reports whether the share of inner is nested in that of outer and goes to the same place.
func movesWith(inner, outer inventory.Task) bool {
	sameSource := inner.Share.Appliance == outer.Share.Appliance && inner.Pool == outer.Pool
	samePlace := inner.Target == outer.Target && inner.TargetPool == outer.TargetPool
	return sameSource && samePlace && strings.HasPrefix(inner.ShareName, outer.ShareName+"/")
}

func (svc *Service) handoverNote(inv *inventory.Inventory, t inventory.Task, complete bool) control.Condition {
	const code = "share.handed_over"
	source := t.Share.Appliance
	from := svc.Peers.NameOf(source)
	to := svc.Peers.NameOf(t.Target)
	subject := from + ":" + t.PoolName + ":" + t.ShareName
	undo := "to undo it: " + svc.View.On(source, shell.Command("sudo btrmesh task takeback %s", t.Name))
	if !complete {
		finish := svc.View.On(source, shell.Command("sudo btrmesh task handover %s", t.Name))
		return view.Condition(code, subject, control.Note, []string{finish, undo},
			"the handover of %s from %s to %s is not complete.", t.ShareName, from, to)
	}
	replica, _ := inv.Copy(t.Route())
	promote := svc.View.On(t.Target, shell.Command("sudo btrmesh replica promote %s", replica.Address))
	return view.Condition(code, subject, control.Note, []string{promote, undo},
		"%s is read-only on %s: it was handed over to %s, which has not promoted it yet.", t.ShareName, from, to)
}
