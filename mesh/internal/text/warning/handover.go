package warning

import (
	"slices"
	"strings"

	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/health"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/mesh/internal/text/apiview"
	"btrmesh/state/task"
)

// CodeHandedOver is the code of the note about a share that is writable nowhere.
const CodeHandedOver = "share.handed_over"

// handoverNotes reports the shares that are between a handover and its promotion, and therefore writable nowhere.
func (svc *Service) handoverNotes(inv *inventory.Inventory) (notes []control.Condition) {
	moving := seq.Filter(inv.Tasks(), func(t inventory.Task) bool {
		involved := t.Share.Appliance == svc.Me || t.Target == svc.Me
		return involved && t.Phase.InHandover() && (awaitsTakeover(inv, t) || health.FailoverHasEnded(inv, t))
	})
	roots := seq.Filter(outermost(moving), func(t inventory.Task) bool { return !wasLeftOut(inv, t) })
	isComplete := func(t inventory.Task) bool {
		isPending := func(other inventory.Task) bool { return other.Phase == task.HandingOver && movesWith(other, t) }
		return t.Phase == task.HandedOver && !slices.ContainsFunc(moving, isPending)
	}
	for _, t := range roots {
		note := svc.handoverNote(inv, t, isComplete(t))
		note.Scope = noteScope(note.Code, t.ShareName, "shares are read-only, because their handover has not ended in a failover or failback yet")
		if isComplete(t) && canMoveShares(inv, t) {
			together := seq.Filter(roots, func(other inventory.Task) bool {
				sameWay := other.Share.Appliance == t.Share.Appliance && other.Target == t.Target && other.StandIn == t.StandIn
				return sameWay && isComplete(other)
			})
			note.Scope.CommonHints = []string{svc.takeOverHint(t, shareNames(together)), note.Hints[1]}
		}
		notes = append(notes, note)
	}
	return notes
}

// awaitsTakeover reports whether the target of t has a replica of the share, and has not made it live.
func awaitsTakeover(inv *inventory.Inventory, t inventory.Task) bool {
	replica, exists := inv.Copy(t.Route())
	if !exists || replica.State == inventory.Promoted {
		return false
	}
	if t.Drift != "" { // only a source that waits for its failback still expects the share
		home, _ := inv.Member(t.Target)
		return t.StandIn && slices.ContainsFunc(home.Tasks, func(own inventory.Task) bool { return own.ID == t.ID && shares.HasMoved(own.Role) })
	}
	// A promotion ends with its subvolume, but a restored share may have taken the place of that one.
	return !slices.ContainsFunc(inv.Tasks(), func(back inventory.Task) bool {
		hasTakenOver := back.Share.Appliance == t.Target && !back.TookOver.IsZero() && back.TookOver == t.Share.Subvolume
		return hasTakenOver && back.Phase.Runs() && back.Drift == ""
	})
}

// wasLeftOut reports whether the share of t was a placeholder, which the takeover of the share around it has left out.
func wasLeftOut(inv *inventory.Inventory, t inventory.Task) bool {
	return t.Phase == task.HandedOver && slices.ContainsFunc(inv.Tasks(), func(outer inventory.Task) bool {
		replica, _ := inv.Copy(outer.Route())
		isListed := slices.ContainsFunc(replica.Parts, func(p inventory.Part) bool { return p.Share == t.Share.Subvolume })
		return movesWith(t, outer) && replica.State == inventory.Promoted && isListed
	})
}

// outermost returns the tasks whose shares do not move as a part of another one.
func outermost(tasks []inventory.Task) []inventory.Task {
	return seq.Filter(tasks, func(t inventory.Task) bool {
		return !slices.ContainsFunc(tasks, func(outer inventory.Task) bool { return movesWith(t, outer) })
	})
}

// shareNames returns the shares of tasks as operands of a command. Hints name the shares, because --all may
// include others.
func shareNames(tasks []inventory.Task) string {
	var names []string
	for _, t := range tasks {
		names = append(names, t.ShareName)
	}
	slices.Sort(names)
	return shell.Words(slices.Compact(names))
}

// canMoveShares reports whether both ends of t have the commands handover, failover and failback. Earlier releases
// lack them, and do not list the parts of a replica either.
func canMoveShares(inv *inventory.Inventory, t inventory.Task) bool {
	replica, _ := inv.Copy(t.Route())
	return replica.ListsParts
}

// takeOverHint returns the command that makes shares live on the target of t. shares is already quoted.
func (svc *Service) takeOverHint(t inventory.Task, shares string) string {
	verb := control.KindFailover
	if t.StandIn {
		verb = control.KindFailback
	}
	return svc.View.On(t.Target, "sudo btrmesh "+verb+" "+shares+shell.Command(" --from %s", svc.Peers.NameOf(t.Share.Appliance)))
}

// movesWith reports whether the share of inner is nested in that of outer and goes to the same place.
func movesWith(inner, outer inventory.Task) bool {
	sameSource := inner.Share.Appliance == outer.Share.Appliance && inner.Pool == outer.Pool
	samePlace := inner.Target == outer.Target && inner.TargetPool == outer.TargetPool
	return sameSource && samePlace && strings.HasPrefix(inner.ShareName, outer.ShareName+"/")
}

func (svc *Service) handoverNote(inv *inventory.Inventory, t inventory.Task, complete bool) control.Condition {
	source := t.Share.Appliance
	from := svc.Peers.NameOf(source)
	to := svc.Peers.NameOf(t.Target)
	subject := from + ":" + t.PoolName + ":" + t.ShareName
	undo := "to undo it: " + svc.View.On(source, shell.Command("sudo btrmesh task takeback %s", t.Name))
	if !complete {
		finish := svc.View.On(source, shell.Command("sudo btrmesh task handover %s", t.Name))
		return apiview.Condition(CodeHandedOver, subject, control.Note, []string{finish, undo},
			"the handover of %s from %s to %s is not complete.", t.ShareName, from, to)
	}
	replica, exists := inv.Copy(t.Route())
	if !exists {
		return apiview.Condition(CodeHandedOver, subject, control.Degraded, []string{undo},
			"%s is read-only on %s: it was handed over to %s, which no longer has it.", t.ShareName, from, to)
	}
	takeOver := svc.View.On(t.Target, shell.Command("sudo btrmesh replica promote %s", replica.Address))
	if canMoveShares(inv, t) {
		takeOver = svc.takeOverHint(t, shell.Operand(t.ShareName))
	}
	return apiview.Condition(CodeHandedOver, subject, control.Note, []string{takeOver, undo},
		"%s is read-only on %s: it was handed over to %s, which has not taken it over yet.", t.ShareName, from, to)
}
