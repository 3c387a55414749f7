package health

import (
	"cmp"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state/task"
)

// DiskState says what a rotating disk is doing.
type DiskState string

// The states of a disk.
const (
	DiskReady    DiskState = "ready"    // all its copies are current and nothing uses it, so it can be unplugged
	DiskInUse    DiskState = "in_use"   // its copies are current, but a run is due or the daemon reads it
	DiskUpdating DiskState = "updating" // it is mounted and lacks a current copy
	DiskBlocked  DiskState = "blocked"  // it is mounted, but cannot take copies
	DiskAway     DiskState = "away"     // it is not mounted, or its appliance sleeps
	DiskUnknown  DiskState = "unknown"  // its appliance has not reported recently
)

// Disk is a pool that tasks allow to be away.
type Disk struct {
	Holder certs.ID
	Pool   string
	State  DiskState
	Tasks  []inventory.Task // that allow it

	AsOf    time.Time     // the time of its oldest copy; zero if it has none
	Allowed time.Duration // by the task that expects it first
	DueAt   time.Time     // by when it must have been updated again
	Overdue bool
}

// tolerance returns how old a copy on a rotating disk may get. It can be one interval old when the disk leaves.
func tolerance(s task.Settings) time.Duration {
	return time.Duration(s.AwaySeconds)*time.Second + Interval(s)
}

// IsOverdue reports whether a copy on a rotating disk is older than its task allows.
func IsOverdue(age time.Duration, s task.Settings) bool { return age > tolerance(s) }

// isExcused reports whether the task that writes c allows it to be out of date. That lasts while a disk that has
// returned catches up. The copies in a vault that returns are offline until it has been checked.
func isExcused(inv *inventory.Inventory, writer inventory.Task, c Copy) bool {
	if !writer.Settings.MayBeAway() || IsOverdue(c.Age, writer.Settings) {
		return false
	}
	holder, _ := inv.Member(c.ID.Holder)
	pool, _ := holder.Pool(c.PoolName)
	isWorkedOn := pool.Complete && (pool.Busy || writer.Due)
	return inv.IsAsleep(writer) || holder.Online && (c.Away || !c.Offline || isWorkedOn)
}

// waitsForDisk reports whether p goes only to disks that may be away, and one of them has a whole copy that is not due yet.
func (p Protection) waitsForDisk(inv *inventory.Inventory) bool {
	if slices.ContainsFunc(p.Tasks, func(t inventory.Task) bool { return t.Settings.AwayMode == task.AwayWarn }) {
		return false
	}
	shouldBeCurrent := func(t inventory.Task) bool {
		return !t.Settings.MayBeAway() || ((t.Failing || t.Behind) && !inv.IsAway(t))
	}
	suffices := func(c Copy) bool { return c.excused && c.IsWhole() && !c.behind }
	return !slices.ContainsFunc(p.Tasks, shouldBeCurrent) && slices.ContainsFunc(p.Copies, suffices)
}

// Disks assesses the rotating disks. A disk counts as seen only once it has caught up, so a short visit
// does not postpone its warning.
func Disks(inv *inventory.Inventory, now time.Time) []Disk {
	type place struct {
		holder certs.ID
		pool   string
	}
	rotates := map[place]bool{}
	for _, t := range inv.Tasks() {
		if t.Phase.Runs() && t.Settings.MayBeAway() {
			rotates[place{t.Target, t.TargetPool}] = true
		}
	}
	writers := map[place][]inventory.Task{}
	for _, t := range inv.Tasks() {
		if at := (place{t.Target, t.TargetPool}); rotates[at] && t.Phase.Runs() {
			writers[at] = append(writers[at], t)
		}
	}
	var disks []Disk
	for at, tasks := range writers {
		holder, isMember := inv.Member(at.holder)
		if !isMember {
			continue
		}
		d := Disk{Holder: at.holder, Pool: at.pool, State: diskState(inv, holder, tasks, now)}
		for _, t := range tasks {
			if t.Settings.MayBeAway() {
				d.add(t, copyTime(inv, t))
			}
		}
		d.Overdue = now.After(d.DueAt)
		disks = append(disks, d)
	}
	slices.SortFunc(disks, func(a, b Disk) int { return cmp.Or(cmp.Compare(a.Pool, b.Pool), a.Holder.Compare(b.Holder)) })
	return disks
}

// add accounts for a task whose copy is as of the given time, which is zero if it has none.
func (d *Disk) add(t inventory.Task, asOf time.Time) {
	if !asOf.IsZero() && (d.AsOf.IsZero() || asOf.Before(d.AsOf)) {
		d.AsOf = asOf
	}
	if due := cmp.Or(asOf, t.CreatedAt).Add(tolerance(t.Settings)); len(d.Tasks) == 0 || due.Before(d.DueAt) {
		d.DueAt = due
		d.Allowed = time.Duration(t.Settings.AwaySeconds) * time.Second
	}
	d.Tasks = append(d.Tasks, t)
}

// copyTime returns when the copy of t last equalled its share. A holder that has lost its database
// cannot report the copies on a disk that is away, so the source's record serves then.
func copyTime(inv *inventory.Inventory, t inventory.Task) time.Time {
	if c, exists := inv.Copy(t.Route()); exists {
		return inv.AsOf(c)
	}
	return t.AsOf
}

// diskState judges the pool that tasks write into.
func diskState(inv *inventory.Inventory, holder inventory.Member, tasks []inventory.Task, now time.Time) DiskState {
	pool, _ := holder.Pool(tasks[0].TargetPool)
	isBehind := func(t inventory.Task) bool {
		c, _ := inv.Copy(t.Route())
		isIntact := c.State == inventory.Intact || c.State == inventory.Unconfirmed // the key has a warning of its own
		isCurrent := isIntact && Lateness(now.Sub(inv.AsOf(c)), t.Settings) == OK
		return !isCurrent || t.Failing || t.Behind || (c.Offline && !pool.Complete)
	}
	hasWork := func(t inventory.Task) bool {
		c, _ := inv.Copy(t.Route())
		return t.Due || c.Offline // a vault that has returned awaits its check
	}
	switch {
	case slices.ContainsFunc(tasks, inv.IsAsleep):
		return DiskAway
	case !holder.Online || now.Sub(holder.KnownAt()) > MaxReportAge:
		return DiskUnknown
	case slices.ContainsFunc(tasks, inv.IsAway):
		return DiskAway
	case pool.Blocked:
		return DiskBlocked
	case slices.ContainsFunc(tasks, isBehind):
		return DiskUpdating
	case pool.Busy || slices.ContainsFunc(tasks, hasWork):
		return DiskInUse
	default:
		return DiskReady
	}
}
