package warning

import (
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// mayBeAway reports whether a local pool is used only by tasks that allow it to be unplugged.
func (svc *Service) mayBeAway(v pools.View) bool {
	allowed := false
	for _, t := range svc.View.Inventory.Current().Tasks() {
		writes := t.Target == svc.Me && t.TargetPool == v.Name
		reads := t.Share.Appliance == svc.Me && t.PoolName == v.Name
		if t.Phase.Runs() && (reads || writes && !t.Settings.MayBeAway()) {
			return false
		}
		isKeptForHistory := t.Share.Appliance == svc.Me && t.Settings.MayBeAway() // giving the disk up would have removed it
		allowed = allowed || writes && (t.Phase.Runs() || isKeptForHistory)
	}
	return allowed
}

// readOnlyDisk reports a read-only pool if some of the tasks send to it. That is only a notice until it holds up a copy,
// because an owner may keep a backup disk read-only between the runs.
func (svc *Service) readOnlyDisk(v pools.View, tasks []state.Task) []control.Condition {
	writers := seq.Filter(tasks, func(t state.Task) bool { return svc.sendsTo(t, v) })
	if len(writers) == 0 {
		return nil
	}
	isHeldUp := func(t state.Task) bool {
		return !t.RunRequested.IsZero() || health.Lateness(svc.Now().Sub(svc.View.Fresh.Task(t)), t.Settings) != health.OK
	}
	level := control.Note
	if slices.ContainsFunc(writers, isHeldUp) {
		level = control.Degraded
	}
	return []control.Condition{apiview.ConditionAt(level, warncode.PoolReadOnly, phrase.Of(v.Name), v.Hints,
		"pool %s is mounted read-only, so it gets no copies.", v.Name)}
}

// ExpectedDisk returns the disk for which one of the tasks waits although the pool v has its name, or the zero View.
// The tasks of a rotation accept any disk of that name.
func (svc *Service) ExpectedDisk(v pools.View, tasks ...state.Task) pools.View {
	for _, t := range tasks {
		if !svc.sendsTo(t, v) || t.MayBeAway() {
			continue
		}
		if expected, isDisplaced := svc.Pools.Displaced(t.TargetDisk, v); isDisplaced {
			return expected
		}
	}
	return pools.View{}
}

func (svc *Service) sendsTo(t state.Task, v pools.View) bool {
	return t.Enabled && t.Target == svc.Me && t.TargetPool == v.Name
}

// markAway marks the appliances that are off as their tasks allow.
func markAway(appliances []control.Appliance, inv *inventory.Inventory, disks []health.Disk) {
	for i, a := range appliances {
		id, err := certs.ParseID(a.ID)
		appliances[i].Away = err == nil && a.State == control.Offline && health.IsAwayAsPlanned(inv, disks, id)
	}
}

// overdueDisks reports each overdue disk that this appliance writes to or holds.
func (svc *Service) overdueDisks(inv *inventory.Inventory, disks []health.Disk, now time.Time) (list []control.Condition) {
	for _, d := range disks {
		sends := slices.ContainsFunc(d.Tasks, func(t inventory.Task) bool { return t.Share.Appliance == svc.Me })
		if !d.Overdue || (!sends && d.Holder != svc.Me) {
			continue
		}
		holder := svc.Peers.NameOf(d.Holder)
		history := "has never been updated"
		if !d.AsOf.IsZero() {
			history = "was last updated " + quantity.Ago(now.Sub(d.AsOf))
		}
		source := d.Tasks[0].Share.Appliance
		action := "plug it in and mount it"
		hints := hint.List{svc.View.On(source, hint.TaskList.Switch("--late"))}
		if d.State == health.DiskUpdating {
			action = "leave it plugged in until it has caught up"
		}
		if d.State == health.DiskBlocked {
			action = "it is mounted, but cannot take copies"
		}
		isAsleep := slices.ContainsFunc(d.Tasks, inv.IsAsleep)
		if isAsleep {
			action = "switch " + holder + " on"
		}
		if policy := d.Tasks[0].Policy; policy != "" {
			hints = append(hints, svc.View.On(source, hint.PolicyShow.For(policy)))
		}
		own := slices.IndexFunc(d.Tasks, func(t inventory.Task) bool { return t.Share.Appliance == svc.Me })
		hints = hints.Append(svc.forAwayPlace(inv, d.Tasks[max(own, 0)])...)
		c := apiview.Condition(warncode.DiskOverdue, phrase.Sprintf("%s:%s", holder, d.Pool), hints,
			"disk %s %s, and may be away for only %s; %s.",
			phrase.Place(holder, d.Pool), history, input.SecondsText(int64(d.Allowed/time.Second)), action)
		c.CanWait = true
		c.Scope.Appliances = []string{holder}
		for _, t := range d.Tasks {
			c.Scope.Shares = append(c.Scope.Shares, t.ShareName)
		}
		if isAsleep {
			c.Scope.Cause = control.CauseID{Code: warncode.ApplianceOffline, Subject: holder}
			c.Scope.Effect = true
		}
		list = append(list, c)
	}
	return list
}

func hasOnlyDisksAway(inv *inventory.Inventory, p health.Protection) bool {
	return len(p.Tasks) > 0 && !slices.ContainsFunc(p.Tasks, func(t inventory.Task) bool { return !inv.IsAway(t) })
}

// allDisksAway reports each source with shares that are at risk because none of their disks is there.
// It leaves out the shares that a warning in overdue explains, or that of an offline appliance or a failed run.
func (svc *Service) allDisksAway(inv *inventory.Inventory, r Result, overdue []control.Condition) (list []control.Condition) {
	var sources []certs.ID
	disks := map[certs.ID][]phrase.Text{}
	lastResorts := map[certs.ID]hint.List{}
	missesTarget := func(t inventory.Task) bool { return inv.IsAsleep(t) && !health.IsAwayAsPlanned(inv, r.Disks, t.Target) }
	for _, p := range r.Shares {
		isExplained := slices.ContainsFunc(overdue, func(c control.Condition) bool { return svc.explains(c, inv, p) })
		isExplained = isExplained || slices.ContainsFunc(p.Tasks, func(t inventory.Task) bool { return !t.Fault.IsZero() })
		if isExplained || !slices.Contains(symptoms, p.Status) || !hasOnlyDisksAway(inv, p) || slices.ContainsFunc(p.Tasks, missesTarget) {
			continue
		}
		source := p.Share.Appliance
		if disks[source] == nil {
			sources = append(sources, source)
		}
		for _, t := range p.Tasks {
			disk := phrase.Place(svc.Peers.NameOf(t.Target), t.TargetPool)
			if inv.IsAsleep(t) {
				disk += phrase.Sprintf(" (switch %s on)", svc.Peers.NameOf(t.Target))
			}
			disks[source] = append(disks[source], disk)
			lastResorts[source] = append(lastResorts[source], svc.forAwayPlace(inv, t)...)
		}
	}
	for _, source := range sources {
		name := svc.Peers.NameOf(source)
		slices.Sort(disks[source])
		hints := hint.List{hint.PoolList.Switch("--all")}.Append(lastResorts[source]...)
		c := apiview.Condition(warncode.DiskAllAway, phrase.Of(name), hints,
			"no disk for the copies from %s is mounted; plug in %s.", name, phrase.Join(slices.Compact(disks[source]), " or "))
		c.CanWait = true
		c.Scope.Appliances = []string{name}
		list = append(list, c)
	}
	return list
}
