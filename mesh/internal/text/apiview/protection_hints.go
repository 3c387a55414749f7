package apiview

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/certs"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/fail"
	"btrmesh/internal/text/input"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/internal/facts/health"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/state/task"
)

// defaultEvery is the interval, in seconds, that a hint suggests if none is known.
const defaultEvery = 300

func (svc *Service) shareHints(p health.Protection) []string {
	t, best := mainTask(p), bestCopy(p)
	on := func(id certs.ID, commands ...string) []string {
		for i, command := range commands {
			commands[i] = svc.On(id, command)
		}
		return commands
	}
	addTask := func(share string) string {
		return shell.Command("sudo btrmesh task add %s --to %s --pool %s --every %s",
			t.PoolName+":"+share, svc.Peers.NameOf(t.Target), t.TargetPool, input.SecondsText(t.Settings.EverySeconds))
	}
	source := p.Share.Appliance
	switch {
	case svc.AwaitsRecovery(p):
		return on(best.ID.Holder, "sudo btrmesh recover")
	case p.Status == health.Orphaned:
		return svc.orphanHints(source, best.Copy)
	case p.Status == health.MassChange, p.Status == health.NewerWork:
		if i := slices.IndexFunc(p.Copies, func(c health.Copy) bool { return len(c.Alarms) > 0 }); i >= 0 {
			return on(p.Copies[i].ID.Holder, "btrmesh status")
		}
		return on(source, "btrmesh status")
	case p.Status == health.Split:
		return []string{"btrmesh share list --all"}
	case len(p.Tasks) == 0 && p.PromotedFrom != nil && svc.Members.Has(p.PromotedFrom.ID.Source):
		if svc.isReversedWithOuter(*p.PromotedFrom) {
			return nil
		}
		every := cmp.Or(p.PromotedFrom.Settings.EverySeconds, defaultEvery)
		return on(source, shell.Command("sudo btrmesh replica reverse %s --every %s", p.PromotedFrom.Address, input.SecondsText(every)))
	case len(p.Tasks) == 0:
		return on(source, shell.Command("sudo btrmesh protect %s", p.PoolName+":"+p.Name))
	}
	switch p.Status {
	case health.Incomplete:
		return on(source, svc.completeHint(p, addTask))
	case health.Uncovered:
		return on(source, "btrmesh status")
	case health.Restoring:
		return on(source, shell.Command("sudo btrmesh rollback %s --resume", p.PoolName+":"+p.Name))
	case health.Displaced:
		return on(source, addTask(displacedBy(p)))
	case health.Diverged:
		return on(source, svc.divergedHints(t)...)
	case health.Undecided:
		return on(source, fail.ShareUndecided(p.Name, t.Name).Hints...)
	case health.Deleted:
		return svc.goneHints(p)
	case health.SourceDamaged: // the verification names the files, and ends the warning once they are restored
		verified := p.Copies[slices.IndexFunc(p.Copies, func(c health.Copy) bool { return c.SourceDamaged })]
		verify := shell.Command("sudo btrmesh replica verify %s --deep", verified.Address)
		return append([]string{svc.restoreHint(p)}, on(verified.ID.Holder, verify)...)
	case health.Offline, health.SourceOffline:
		return []string{"btrmesh pool list --all"}
	default:
		if hints := svc.standInHints(p.Tasks...); p.Status == health.NoCopy && len(hints) > 0 {
			return hints
		}
		return on(source, shell.Command("btrmesh task show %s", t.Name))
	}
}

// failbackHints returns the way home for a share that is gone from its source and in use on a stand-in, or nil. A restore
// would lack the work done there.
func (svc *Service) failbackHints(tasks ...inventory.Task) []string {
	return svc.standInHints(seq.Filter(tasks, func(t inventory.Task) bool { return t.Drift == inventory.Deleted })...)
}

// standInHints returns the remaining commands of a failback if the share of the tasks is on a stand-in, or nil.
func (svc *Service) standInHints(tasks ...inventory.Task) []string {
	for _, t := range tasks {
		if t.StandIn || t.ID.IsZero() || !svc.Members.Has(t.Target) {
			continue
		}
		home := t.Share.Appliance
		handover := svc.On(t.Target, shell.Command("sudo btrmesh handover --all --to %s", svc.Peers.NameOf(home)))
		failback := svc.On(home, shell.Command("sudo btrmesh failback --all --from %s", svc.Peers.NameOf(t.Target)))
		standIn := svc.Inventory.ReportOf(t.Target)
		standsIn := seq.Filter(standIn.Tasks, func(back inventory.Task) bool {
			return back.StandIn && back.ID == t.ID && back.Target == home && !back.IsGone()
		})
		isLive := slices.ContainsFunc(standsIn, func(back inventory.Task) bool { return back.Role == shares.Live })
		isHandedBack := slices.ContainsFunc(standsIn, func(back inventory.Task) bool { return back.Phase == task.HandedOver })
		isStillPromoted := slices.ContainsFunc(standIn.Copies, func(c inventory.Copy) bool {
			return c.Route() == t.Route() && c.State == inventory.Promoted
		})
		switch {
		case isLive:
			return []string{handover, failback}
		case t.IsGone() && isHandedBack && isStillPromoted:
			return []string{failback}
		}
	}
	return nil
}

// divergedHints returns the commands for a share that has changed since the target of t took it over.
func (svc *Service) divergedHints(t inventory.Task) []string {
	conflicts := shell.Command("sudo btrmesh task conflicts %s", t.Name)
	standIn := svc.Peers.NameOf(t.Target)
	isOpen := t.Role == shares.Superseded && !t.ID.IsZero() && t.Target != t.Share.Appliance
	switch {
	case isOpen && !svc.Members.Has(t.Target):
		return []string{conflicts, shell.Command("sudo btrmesh failback --all --from %s  # pins these changes first", standIn)}
	case isOpen && health.IsTakenOver(svc.Inventory.Current(), t):
		return []string{conflicts, shell.Command("sudo btrmesh handover --all --to %s --for-good  # unless you fail back or undo", standIn)}
	default:
		return []string{conflicts, shell.Command("sudo btrmesh task disable %s --release  # once you have saved the changes", t.Name)}
	}
}

// undoHints returns the command that ends a failover, if one of the tasks belongs to a deleted stand-in whose home is online.
// For a part, the share around it decides.
func (svc *Service) undoHints(tasks ...inventory.Task) []string {
	for _, t := range seq.Filter(tasks, func(t inventory.Task) bool { return t.StandIn && t.Drift == inventory.Deleted }) {
		root := t
		isLast := true
		for _, other := range svc.Inventory.ReportOf(t.Share.Appliance).Tasks {
			if !other.StandIn || other.Target != t.Target || shares.HasMoved(other.Role) {
				continue
			}
			isLast = isLast && other.IsGone()
			if other.Pool == t.Pool && nesting.Contains(other.ShareName, root.ShareName) {
				root = other
			}
		}
		which := shell.Operand(root.ShareName)
		if isLast {
			which = "--all"
		}
		isAtHome := slices.ContainsFunc(svc.Inventory.ReportOf(t.Target).Tasks, func(original inventory.Task) bool {
			return original.CanResume() && original.Target == t.Share.Appliance && (original.ID == root.ID || original.ShareName == root.ShareName)
		})
		if root.IsGone() && isAtHome && (t.Target == svc.Me || svc.Peers.Get(t.Target).Online) {
			undo := "sudo btrmesh failover " + which + shell.Command(" --from %s --undo", svc.Peers.NameOf(t.Target))
			return []string{svc.On(t.Share.Appliance, undo+"  # if you deleted it to end the failover")}
		}
	}
	return nil
}

// orphanHints returns the ways to bring back the shares of a lost appliance. They name no share, so that the
// warnings of all its shares have the same hints.
func (svc *Service) orphanHints(source certs.ID, best inventory.Copy) []string {
	holder := best.ID.Holder
	name := svc.Peers.NameOf(source)
	failover := svc.On(holder, shell.Command("sudo btrmesh failover --all --from %s  # to use the shares there instead", name))
	if svc.Members.Has(source) { // it is the successor
		return []string{svc.On(source, "sudo btrmesh recover"), failover}
	}
	if isStranger := name == source.Short(); isStranger && holder == svc.Me {
		return []string{
			"sudo btrmesh pair invite  # if that appliance still runs",
			shell.Command("sudo btrmesh recover --from %s", svc.Inventory.Pools.Of(best.ID.Pool, best.PoolName).Path), failover,
		}
	}
	replace := shell.Command("sudo btrmesh appliance replace %s", name)
	if successor, hasJoined := svc.namesakeOf(source); hasJoined {
		return []string{
			svc.On(holder, replace+" "+shell.Quote(svc.Peers.NameOf(successor))), svc.On(successor, "sudo btrmesh recover"), failover,
		}
	}
	return []string{
		svc.On(holder, replace+"  # prints an invite for its successor"),
		"then, on the successor: sudo btrmesh recover",
		failover,
	}
}

// namesakeOf returns the member that now has the name of a removed appliance.
func (svc *Service) namesakeOf(removed certs.ID) (id certs.ID, found bool) {
	name := strings.TrimSuffix(svc.Peers.NameOf(removed), "-"+removed.Short()) // the suffix tells namesakes apart
	if name == svc.Name() {
		return svc.Me, true
	}
	for _, other := range svc.Peers.Others() {
		if other.ID != removed && other.Name == name {
			return other.ID, true
		}
	}
	return certs.ID{}, false
}

// isReversedWithOuter reports whether the promoted replica inner is a part of another that still has to be
// reversed. That command includes inner.
func (svc *Service) isReversedWithOuter(inner inventory.Copy) bool {
	inv := svc.Inventory.Current()
	return slices.ContainsFunc(inv.Copies(), func(outer inventory.Copy) bool {
		isBeside := outer.ID.Holder == inner.ID.Holder && outer.ID.Pool == inner.ID.Pool && outer.ID.Source == inner.ID.Source
		if !isBeside || outer.State != inventory.Promoted {
			return false
		}
		isPart := slices.ContainsFunc(outer.Parts, func(p inventory.Part) bool { return p.Share == inner.Share })
		if !outer.ListsParts {
			isPart = strings.HasPrefix(inner.Promotion.Name, outer.Promotion.Name+"/")
		}
		live := inventory.ShareID{Appliance: outer.ID.Holder, Subvolume: outer.Promotion.Subvolume}
		return isPart && !slices.ContainsFunc(inv.Tasks(), func(t inventory.Task) bool { return t.Share == live })
	})
}

// completeHint returns the command that gives an incomplete share's first missing part a copy.
func (svc *Service) completeHint(p health.Protection, addTask func(share string) string) string {
	missing := slices.Concat(p.Omits, bestCopy(p).Missing)
	outer := mainTask(p)
	if len(missing) == 0 {
		return shell.Command("btrmesh task show %s", outer.Name)
	}
	isNested := func(part inventory.Part) bool { return nesting.Contains(part.Path, missing[0]) }
	if len(p.Omits) == 0 && !slices.ContainsFunc(outer.Parts, isNested) { // it was deleted after the snapshot
		return shell.Command("sudo btrmesh task run %s", outer.Name)
	}
	name := p.Name + "/" + missing[0]
	for _, t := range svc.Inventory.ReportOf(p.Share.Appliance).Tasks {
		samePlace := t.Pool == outer.Pool && t.Target == outer.Target && t.TargetPool == outer.TargetPool
		switch {
		case !samePlace || t.ShareName != name || t.Phase == task.Archived:
		case t.Phase == task.Disabled:
			return shell.Command("sudo btrmesh task enable %s", t.Name)
		case t.Drift == "":
			return shell.Command("btrmesh task show %s", t.Name)
		}
	}
	return addTask(name)
}

// restoreHint returns the command that recovers the newest state of a share. If no place has one, it
// ends the task.
func (svc *Service) restoreHint(p health.Protection) string {
	t := mainTask(p)
	best := bestCopy(p)
	source := p.Share.Appliance
	// A task restore searches the local snapshots, the replicas of all tasks, and relayed copies.
	restore := shell.Command("sudo btrmesh task restore %s --as %s", t.Name, restoreName(t, p.Name))
	hasLocal := slices.ContainsFunc(p.Tasks, func(t inventory.Task) bool { return t.Remnant != "" })
	writer, _ := svc.Inventory.Current().Writer(best.Route())
	isSearched := best.ID.Source == source || writer.Kind == lifecycle.Relay
	switch {
	case hasLocal, isSearched && best.State == inventory.Intact:
		return svc.On(source, restore)
	case isSearched && best.State == inventory.Damaged:
		return svc.On(source, restore+" --skip-damaged")
	case len(p.Copies) > 0:
		atTop := strings.ReplaceAll(p.Name, "/", "-") // the holder lacks the share around it
		return svc.On(best.ID.Holder, shell.Command("sudo btrmesh replica restore %s --as %s-restored", best.Address, atTop))
	default:
		return svc.On(source, shell.Command("sudo btrmesh task disable %s  # no copy of the share was found", t.Name))
	}
}
