package warning

import (
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
	"btrmesh/state/task"
)

// unreachable reports the members that answer only third members, and the gateways that cannot be used.
func (svc *Service) unreachable() (list []control.Condition) {
	for _, m := range svc.Peers.Others() {
		if svc.Peers.Get(m.ID).Unreachable {
			list = append(list, svc.View.Unreachable(m.ID))
		}
	}
	for _, used := range svc.Gateways.Used() {
		if used.Problem != nil && used.Elapsed() > gatewayGrace {
			list = append(list, svc.View.GatewayLost(used))
		}
	}
	return list
}

// gatewayGrace is how long a gateway may be away without a warning, as for a restart.
const gatewayGrace = 2 * time.Minute

// copyConditions reports the missing and unusable replicas that this appliance sends or holds.
func (svc *Service) copyConditions(me state.Appliance, inv *inventory.Inventory) (list []control.Condition) {
	for _, t := range inv.Tasks() {
		source := t.Share.Appliance
		if (source == svc.Me || t.Target == svc.Me) && t.Phase.Runs() && inv.Missing(t) {
			fix := svc.View.On(source, hint.TaskRun.For(t.Name).Switch("--wait"))
			missing := apiview.Condition(warncode.ReplicaMissing, svc.replicaSubject(t.Route()), hint.List{fix},
				"the replica of %s is missing from %s.", t.ShareName, phrase.Place(svc.Peers.NameOf(t.Target), t.TargetPool))
			missing.Scope = svc.replicaScope(missing.Code, t.Route(), t.ShareName, "are missing")
			missing.Scope.CommonHints = hint.List{svc.View.On(source, hint.Sync)}
			list = append(list, missing)
		}
	}
	for _, c := range inv.Copies() {
		involved := c.ID.Source == svc.Me || c.ID.Holder == svc.Me
		if involved && c.State == inventory.Intact && c.DamagedHistory > 0 {
			list = append(list, svc.damagedHistory(inv, c))
		}
		if !involved || (c.State != inventory.Damaged && c.State != inventory.Modified) {
			continue
		}
		var hints hint.List
		t, hasWriter := inv.Writer(c.Route())
		canSend := hasWriter && t.Phase.Runs() && t.Drift == "" && !c.SourceDamaged
		if canSend && model.IsVault(c.PoolName) {
			hints = append(hints, hint.TaskRun.For(t.Name).Switch("--wait"))
		} else if canSend {
			if c.State == inventory.Damaged && c.Repairable {
				hints = append(hints, svc.View.On(c.ID.Holder, hint.ReplicaRepair.For(c.Address)))
			}
			hints = append(hints, svc.View.On(c.ID.Source, hint.TaskRun.For(t.Name).Switch("--full")),
				svc.View.On(c.ID.Holder, hint.Verify.For(c.Address)))
		}
		hints = append(hints, svc.View.On(c.ID.Holder, hint.SnapshotList.For(c.Address)))
		unusable := apiview.ConditionAt(control.Critical, "replica."+string(c.State), svc.copySubject(c), hints,
			"%s on %s is %s and does not count as a copy.", phrase.Replica(c.Address), svc.View.PlaceName(c), c.State)
		unusable.Scope = svc.replicaScope(unusable.Code, c.Route(), shareOf(inv, c), "are "+string(c.State)+" and do not count as copies")
		unusable.Scope.Incident = true
		isStopped := hasWriter && (t.Phase == task.Archived || t.Phase == task.Disabled)
		if isStopped || (c.Archived && !hasWriter) {
			unusable = dismissible(me, svc.withoutRepair(unusable, c))
		}
		list = append(list, unusable)
	}
	return list
}

// damagedHistory warns of a copy whose newest snapshot is intact, while older ones have lost files.
func (svc *Service) damagedHistory(inv *inventory.Inventory, c inventory.Copy) control.Condition {
	hints := hint.List{
		svc.View.On(c.ID.Holder, hint.ReplicaRepair.For(c.Address)).Intro("once you have checked the disk, accept that loss"),
		svc.View.On(c.ID.Holder, hint.SnapshotList.For(c.Address)),
	}
	damaged := apiview.ConditionAt(control.Critical, warncode.ReplicaDamaged, svc.copySubject(c), hints,
		"%s on %s is damaged: files cannot be read in %s.", phrase.Replica(c.Address), svc.View.PlaceName(c),
		quantity.Count(int64(c.DamagedHistory), "older snapshot"))
	damaged.Scope = svc.replicaScope(damaged.Code, c.Route(), shareOf(inv, c), "are damaged and do not count as copies")
	damaged.Scope.Incident = true
	return damaged
}

// withoutRepair adds the ways to end the warning about a copy that no run will replace. It may still have intact files.
func (svc *Service) withoutRepair(warning control.Condition, c inventory.Copy) control.Condition {
	const why = "no task will repair it; the remaining files stay"
	accept := hint.NoticeDismiss.For(warning.Code, warning.Subject).Remark(why)
	remove := svc.View.On(c.ID.Holder, hint.ReplicaDelete.For(c.Address))
	// A check lists the damaged snapshots too, and it notices if the uploads of other shares have replaced the lost data.
	if vault, isVault := model.VaultOf(c.PoolName); isVault {
		warning.Hints = hint.List{hint.VaultCheck.For(vault)}
	}
	warning.Hints = append(warning.Hints, accept, remove)
	// A dismissal lasts until the text changes, and must not cover the snapshots of later runs.
	if c.SnapshotName != "" {
		warning.Text += phrase.Sprintf(" Its newest snapshot is %s.", shell.Plain(c.SnapshotName))
	}
	warning.Scope.CommonHints = hint.List{
		hint.Status.Switch("--check").Remark("shows the commands for each copy"),
		hint.NoticeDismiss.For(warning.Code).Remark("only for the copies that no task will repair"),
	}
	return warning
}

func (svc *Service) replicaSubject(r inventory.Route) phrase.Text {
	return phrase.Sprintf("%s@%s on %s", r.Key, svc.Peers.NameOf(r.Source), phrase.Place(svc.Peers.NameOf(r.Target), r.Pool))
}

func (svc *Service) copySubject(c inventory.Copy) phrase.Text {
	if c.ID.Holder == svc.Me {
		return phrase.Of(c.Address)
	}
	return svc.replicaSubject(c.Route())
}

// withShares adds a condition for each share that is not safe. If the list already
// has the cause, it raises that condition to the level of the share instead, so
// that one offline appliance does not raise an alert for every share.
func (svc *Service) withShares(list []control.Condition, inv *inventory.Inventory, shares []health.Protection) []control.Condition {
	causes := len(list)
	var unsafe, diverged, takenOver []unsafeShare
	for _, p := range shares {
		if p.Goal.Surplus != "" && p.CurrentCopies() > p.Goal.Wanted {
			surplus := apiview.Condition(warncode.PolicySurplus, phrase.Of(p.Goal.Surplus),
				hint.List{hint.TaskArchive.For(p.Goal.Surplus)},
				"%s has %d copies, and policy %s wants %d.", p.Name, p.CurrentCopies(), p.Goal.Policy, p.Goal.Wanted)
			surplus.Scope = noteScope(surplus.Code, p.Name, "shares have more copies than their policy wants")
			list = append(list, surplus)
		}
		if p.Severity == health.OK {
			continue
		}
		i := slices.IndexFunc(list[:causes], func(c control.Condition) bool { return svc.explains(c, inv, p) })
		if i < 0 {
			c := svc.View.ShareCondition(p)
			c.CanWait = p.Severity != health.Critical
			if slices.Contains(symptoms, p.Status) && p.Status != health.SourceOffline {
				c.Hints = c.Hints.Append(svc.View.Adviser.ForAbsentPlaces(inv, p)...)
			}
			c.Scope = svc.shareScope(list[:causes], inv, p)
			if p.Status == health.Diverged {
				diverged = append(diverged, unsafeShare{p, len(list)})
			}
			if !c.Scope.Effect && len(svc.View.Adviser.ForTakenOver(p)) > 0 {
				takenOver = append(takenOver, unsafeShare{p, len(list)})
			}
			unsafe = append(unsafe, unsafeShare{p, len(list)})
			list = append(list, c)
			continue
		}
		unsafe = append(unsafe, unsafeShare{p, i})
		list[i].Scope.Shares = append(list[i].Scope.Shares, p.Name)
		if p.Severity == health.Critical {
			list[i].Level, list[i].CanWait = control.Critical, false
		} else if p.Status == health.TooFewCopies && !isOnlyAbsence(list[i], p) { // shown, but only the cause raises an alert
			c := svc.View.ShareCondition(p)
			c.Level = control.Note
			c.Scope = effectOf(list[i], control.Scope{})
			list = append(list, c)
		}
	}
	svc.scopeDiverged(list, diverged)
	svc.scopeTakenOver(list, takenOver)
	svc.scopeConsequences(list, unsafe)
	return list
}

// isOnlyAbsence reports whether an absent member is all that p suffers from. A note would then only repeat the warning.
func isOnlyAbsence(cause control.Condition, p health.Protection) bool {
	isAbsence := cause.Code == warncode.ApplianceOffline || cause.Code == warncode.ApplianceUnreachable
	return isAbsence && !p.Goal.IsShort()
}

// explains reports whether c is a reason for the status of p.
func (svc *Service) explains(c control.Condition, inv *inventory.Inventory, p health.Protection) bool {
	isAboutCopy := func(held health.Copy) bool { return c.Subject == svc.copySubject(held.Copy).String() }
	if code, isAlarm := alarmCodes[p.Status]; isAlarm {
		isOnSource := p.Share.Appliance == svc.Me && c.Subject == p.PoolName+":"+p.Name
		return c.Code == code && (isOnSource || slices.ContainsFunc(p.Copies, isAboutCopy))
	}
	if p.Status == health.Uncovered {
		return isFindingOf(c, inv, p)
	}
	if c.Level == control.Note || !slices.Contains(symptoms, p.Status) {
		return false
	}
	local := p.Share.Appliance == svc.Me
	return slices.ContainsFunc(p.Tasks, func(t inventory.Task) bool {
		switch kind, _, _ := strings.Cut(c.Code, "."); {
		case c.Code == warncode.ServiceOff:
			return (local || t.Target == svc.Me) && (p.Status == health.Late || p.Status == health.Pending)
		case c.Code == warncode.PoolGone:
			return (local && c.Subject == t.PoolName) || (t.Target == svc.Me && c.Subject == t.TargetPool)
		case c.Code == warncode.VaultUnconfirmed, c.Code == warncode.VaultUnchecked, c.Code == warncode.VaultInMemory:
			return local && c.Subject == t.TargetPool
		case c.Code == warncode.VaultOnSource:
			return c.Subject == t.TargetPool && svc.copiesToOwnDisk(t)
		case c.Code == warncode.PlaceSameDisk:
			return local && isAboutDiskOf(c, t)
		case c.Code == warncode.DiskOverdue:
			return c.Subject == svc.Peers.NameOf(t.Target)+":"+t.TargetPool && (hasOnlyDisksAway(inv, p) || t.Due)
		case c.Code == warncode.DiskAllAway:
			return c.Subject == svc.Peers.NameOf(p.Share.Appliance) && hasOnlyDisksAway(inv, p)
		case kind == "appliance":
			return c.Subject == svc.Peers.NameOf(t.Target) || c.Subject == svc.Peers.NameOf(p.Share.Appliance)
		case kind == "task":
			return local && c.Subject == t.Name
		case kind == "replica":
			return c.Subject == svc.replicaSubject(t.Route()).String() || slices.ContainsFunc(p.Copies, isAboutCopy)
		default:
			return false
		}
	})
}
