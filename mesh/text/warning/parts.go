package warning

import (
	"maps"
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/advice"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// strandedParts warns about each part that a rollback by hand has left behind. A dismissed warning is a notice.
func (svc *Service) strandedParts(me state.Appliance, inv *inventory.Inventory) (list []control.Condition) {
	parts := map[string]inventory.StrandedPart{} // by subject; every task of a share reports them
	for _, t := range inv.TasksOf(svc.Me) {
		for _, part := range t.Stranded {
			parts[t.PoolName+":"+part.Old.Name+"/"+part.Path] = part
		}
	}
	for _, subject := range slices.Sorted(maps.Keys(parts)) {
		part := parts[subject]
		hints := append(apiview.MoveBackHints(part.Old.Path, part.Successor.Path, part.Path),
			hint.NoticeDismiss.For(warncode.SharePartStranded, subject).Remark("to do without it"))
		c := apiview.Condition(warncode.SharePartStranded, phrase.Of(subject), hints,
			"%s lacks its nested subvolume %s, which stayed in %s and is no longer copied.", part.Successor.Name, part.Path, part.Old.Name)
		list = append(list, dismissible(me, c))
	}
	return list
}

// unsentParts reports the local tasks whose copies can never count, unless the warning about their share says so.
func (svc *Service) unsentParts(inv *inventory.Inventory, shares []health.Protection) (list []control.Condition) {
	me, _ := inv.Member(svc.Me)
	for _, part := range health.UnsentParts(inv, me.Report) {
		t := part.Task
		if slices.ContainsFunc(shares, func(p health.Protection) bool { return p.Share == t.Share && p.Status == health.Incomplete }) {
			continue
		}
		target := svc.Peers.NameOf(t.Target)
		level := control.Degraded
		fix := advice.AddTask(part.Address, target, t.TargetPool, t.Settings)
		if part.Disabled != "" {
			level = control.Note
			fix = hint.TaskEnable.For(part.Disabled)
		}
		c := apiview.ConditionAt(level, warncode.ReplicaIncomplete, phrase.Sprintf("%s of %s", part.Path, svc.replicaSubject(t.Route())),
			hint.List{fix},
			"the copy of %s on %s does not count: no task sends it the nested subvolume %s.", t.ShareName, phrase.Place(target, t.TargetPool), part.Path)
		c.CanWait = true // a relay may be about to add the task
		c.Scope = svc.replicaScope(c.Code, t.Route(), t.ShareName, "lack nested subvolumes")
		list = append(list, c)
	}
	return list
}
