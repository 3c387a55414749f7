package warning

import (
	"cmp"
	"slices"

	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/health"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/mesh/internal/text/apiview"
	"btrmesh/state/task"
)

// takeoverNotes reports the local shares that another appliance has taken over without a handover, so that clients
// can still write to them. A share that has diverged also has its own warning.
func (svc *Service) takeoverNotes(inv *inventory.Inventory) (notes []control.Condition) {
	left := outermost(seq.Filter(inv.Tasks(), func(t inventory.Task) bool {
		replica, _ := inv.Copy(t.Route())
		isPromoted := replica.State == inventory.Promoted && replica.Share == t.Share.Subvolume
		isAway := isPromoted || (t.Role == shares.Superseded && svc.Members.Has(t.Target))
		hasShare := t.Drift == "" || t.Drift == inventory.Diverged
		return t.Share.Appliance == svc.Me && t.Target != svc.Me && t.Phase == task.Retired && hasShare && isAway
	}))
	for _, t := range left {
		note := apiview.Condition("share.taken_over", t.PoolName+":"+t.ShareName, control.Note, svc.failbackHints(inv, []inventory.Task{t}),
			"%s is live on %s, which took it over without a handover. Keep clients away from the old share here.",
			t.ShareName, svc.Peers.NameOf(t.Target))
		note.Scope = noteScope(note.Code, t.ShareName, "shares are live on another appliance, so keep clients away from the old ones here")
		note.Scope.CommonHints = svc.failbackHints(inv, seq.Filter(left, func(other inventory.Task) bool { return other.Target == t.Target }))
		notes = append(notes, note)
	}
	return notes
}

// uniqueWorkNotes reports the pinned states with work that the other appliance lacked when a failback or failover replaced them.
func (svc *Service) uniqueWorkNotes(inv *inventory.Inventory) (notes []control.Condition) {
	for _, t := range inv.TasksOf(svc.Me) {
		for _, snapshot := range t.UniqueWork {
			hints := []string{
				svc.sourceAlarms(t).restore(snapshot),
				shell.Command("sudo btrmesh snapshot unpin %s %s  # once you have restored it", t.Name, snapshot),
			}
			note := apiview.Condition("snapshot.unsent_work", t.PoolName+":"+t.ShareName+" "+snapshot, control.Note, hints,
				"snapshot %s of %s may have work that a failback or failover left out. It is kept until you unpin it.", snapshot, t.ShareName)
			note.Scope = noteScope(note.Code, t.ShareName, "pinned snapshots may have work that a failback or failover left out")
			if !slices.ContainsFunc(notes, func(c control.Condition) bool { return c.Subject == note.Subject }) { // tasks share snapshots
				notes = append(notes, note)
			}
		}
	}
	return notes
}

// twinWarnings reports the shares that are live both at home and on their stand-in, although no replica is promoted.
func (svc *Service) twinWarnings(inv *inventory.Inventory) (list []control.Condition) {
	standIns := seq.Filter(inv.Tasks(), func(t inventory.Task) bool {
		_, hasTwin := health.LiveTwin(inv, t)
		return hasTwin && (t.Share.Appliance == svc.Me || t.Target == svc.Me)
	})
	for _, t := range outermost(standIns) {
		standIn := svc.Peers.NameOf(t.Share.Appliance)
		home := svc.Peers.NameOf(t.Target)
		undo := shell.Command("sudo btrmesh failover %s --from %s --undo  # keeps the version on %[2]s", t.ShareName, home)
		handover := shell.Command("sudo btrmesh handover %s --to %s  # keeps the version on %s", t.ShareName, home, standIn)
		hints := []string{svc.View.On(t.Share.Appliance, undo), svc.View.On(t.Share.Appliance, handover)}
		split := apiview.Condition("share."+string(health.Split), standIn+":"+t.PoolName+":"+t.ShareName, control.Degraded, hints,
			"%s is live on both %s and %s.", t.ShareName, home, standIn)
		split.Scope = noteScope(split.Code, t.ShareName, "shares are live on two appliances")
		list = append(list, split)
	}
	return append(list, svc.unfinishedEnds(inv)...)
}

// unfinishedEnds reports the local shares for which the command that ends a failover was interrupted.
func (svc *Service) unfinishedEnds(inv *inventory.Inventory) (list []control.Condition) {
	isUnfinished := func(t inventory.Task) bool { return t.StillWritable && (t.StandIn || health.IsTakenOver(inv, t)) }
	for _, t := range outermost(seq.Filter(inv.TasksOf(svc.Me), isUnfinished)) {
		heir := svc.Peers.NameOf(t.Target)
		repeat := shell.Command("sudo btrmesh handover %s --to %s --for-good", t.ShareName, heir)
		if t.StandIn {
			repeat = shell.Command("sudo btrmesh failover %s --from %s --undo", t.ShareName, heir)
		}
		c := apiview.Condition("share.still_writable", t.PoolName+":"+t.ShareName, control.Degraded, []string{repeat},
			"%s was left to %s, but is still writable here.", t.ShareName, heir)
		c.Scope = noteScope(c.Code, t.ShareName, "shares were left to another appliance, but are still writable here")
		list = append(list, c)
	}
	return list
}

// failbackHints returns the remaining steps that bring back the shares of retired tasks, which have the same target.
func (svc *Service) failbackHints(inv *inventory.Inventory, retired []inventory.Task) []string {
	standIn := retired[0].Target
	shares := standInNames(inv, retired)
	failback := "sudo btrmesh failback " + shares + shell.Command(" --from %s", svc.Peers.NameOf(standIn))
	if !slices.ContainsFunc(retired, func(t inventory.Task) bool { return !isHandedBack(inv, t) }) {
		return []string{failback}
	}
	undo := "sudo btrmesh failover " + shares + shell.Command(" --from %s --undo", svc.Name())
	handover := "sudo btrmesh handover " + shares + shell.Command(" --to %s", svc.Name())
	return []string{
		"to fail back, first " + svc.View.On(standIn, handover),
		"then: " + failback,
		"or, to keep using the shares here, " + svc.View.On(standIn, undo),
		"or, to leave them there: sudo btrmesh handover " + shareNames(retired) + shell.Command(" --to %s --for-good", svc.Peers.NameOf(standIn)),
	}
}

// standInNames is like shareNames, but returns the names that the shares have on their stand-in. They may have been
// promoted under other names or renamed, and an unrelated share there may have the name that they have here.
func standInNames(inv *inventory.Inventory, retired []inventory.Task) string {
	there := slices.Clone(retired)
	for i, t := range retired {
		replica, _ := inv.Copy(t.Route())
		there[i].ShareName = cmp.Or(replica.Promotion.Name, t.ShareName)
		for _, back := range inv.TasksOf(t.Target) {
			if back.Share.Subvolume == replica.Promotion.Subvolume {
				there[i].ShareName = back.ShareName
			}
		}
	}
	return shareNames(there)
}

// isHandedBack reports whether the share that was promoted from the replica of t is in a handover to the source of t.
func isHandedBack(inv *inventory.Inventory, t inventory.Task) bool {
	replica, _ := inv.Copy(t.Route())
	promoted := inventory.ShareID{Appliance: t.Target, Subvolume: replica.Promotion.Subvolume}
	return slices.ContainsFunc(inv.Tasks(), func(back inventory.Task) bool {
		return back.Share == promoted && back.Target == t.Share.Appliance && back.Phase.InHandover()
	})
}
