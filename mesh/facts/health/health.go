// Package health decides the state of each copy, and how well each share is protected.
// Its functions are pure. Every status display, exit code, alert
// and metric about protection renders the result of Assess.
package health

import (
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// MaxReportAge is how long a report confirms a copy. After that the copy is offline.
const MaxReportAge = 90 * time.Second

// Status summarises the protection of a share.
type Status string

// The statuses. All but Safe, Away and Paused have a Severity.
const (
	Safe          Status = "safe"           // an intact, current copy on another disk is confirmed
	Away          Status = "away"           // no copy is current, but one on a disk that may be unplugged is not due yet
	Paused        Status = "paused"         // its tasks are all disabled; see PausedShares
	Pending       Status = "pending"        // the first copy of this subvolume is not confirmed yet
	NoCopy        Status = "no_copy"        // no intact copy exists
	Late          Status = "late"           // every intact copy is too old, or lacks a change that a run has failed to copy
	Offline       Status = "offline"        // the current copies cannot be confirmed
	Incomplete    Status = "incomplete"     // the copies omit nested subvolumes
	Uncovered     Status = "uncovered"      // clients see files that are not in the share, as through a mount
	TooFewCopies  Status = "too_few_copies" // a policy wants more current copies
	MassChange    Status = "mass_change"    // the copies are current, but may have replicated an attack or accident
	NewerWork     Status = "newer_work"     // a restore left out work that only a snapshot still has
	Restoring     Status = "restoring"      // a rollback or failback in place has not finished
	Displaced     Status = "displaced"      // the data in use is in another subvolume
	Diverged      Status = "diverged"       // the share has unreplicated changes after a failover
	Split         Status = "split"          // several replicas of one share were promoted
	SourceOffline Status = "source_offline" // the source pool cannot be read
	SourceDamaged Status = "source_damaged" // verification could not read the share
	Undecided     Status = "undecided"      // it is not known which subvolume continues the share
	Deleted       Status = "deleted"        // the share is gone
	Orphaned      Status = "orphaned"       // the source left the mesh, and only copies remain
)

// Severity orders statuses by urgency.
type Severity uint8

// The severities.
const (
	OK Severity = iota
	Degraded
	Critical
)

// Protection is the assessment of one share.
type Protection struct {
	Node           *sharetree.Share
	Share          inventory.ShareID
	Name, PoolName string // for display only
	Status         Status
	Severity       Severity
	Copies         []Copy
	Lacking        []Copy // the places of its tasks that have no copy of it on another disk
	Omits          []string
	Uncovered      []string         // see inventory.Task
	Tasks          []inventory.Task // that are meant to protect it
	PromotedFrom   *inventory.Copy  // the replica that it was made from, if any
	Rivals         []inventory.Copy // other promotions of the same share
	Goal           inventory.Goal   // zero without a policy
	UnsafeNested   []string         // nested shares that are not safe

	PartOf string     // the name of the outermost assessed share around it, if any
	RootID btrfs.UUID // equal for the parts and versions of one share; zero if unknown

	Recovered bool // it is Orphaned, but the successor of its appliance has the share back from another place
}

// IntactCopies counts the intact, whole copies, whatever their age.
func (p Protection) IntactCopies() int {
	return len(seq.Filter(p.Copies, Copy.IsWhole))
}

// CurrentCopies counts the appliances and vaults that confirm an intact, current copy whose task is not disabled.
func (p Protection) CurrentCopies() int { return p.countHolders(Copy.staysCurrent) }

// meetsGoal reports whether c is current, or in a place that the policy of the goal allows to be away.
func (p Protection) meetsGoal(c Copy) bool {
	isWrittenForGoal := func(t inventory.Task) bool {
		return t.Route() == c.Route() && t.Policy == p.Goal.Policy && t.Settings.AwayMode != task.AwayWarn
	}
	return c.staysCurrent() || (c.excused && c.IsWhole() && slices.ContainsFunc(p.Tasks, isWrittenForGoal))
}

// countHolders counts the appliances and vaults with a copy that matches.
func (p Protection) countHolders(matches func(Copy) bool) int {
	holders := map[state.PolicyTarget]bool{}
	for _, c := range p.Copies {
		counts := c.ID.Holder != p.Share.Appliance || p.Goal.Local || p.Goal.Wanted == 0
		if counts && matches(c) {
			holders[state.PolicyTarget{Appliance: c.ID.Holder, Pool: c.PoolName}.Holder()] = true
		}
	}
	return len(holders)
}

// HasAlarm reports whether a snapshot of the share, here or in a copy, awaits the owner's decision.
func (p Protection) HasAlarm(kind model.AlarmKind) bool {
	return slices.ContainsFunc(p.Alarms(), func(a model.Alarm) bool { return a.Kind == kind })
}

// Alarms returns the alarms of the share's snapshots, here and in its copies.
func (p Protection) Alarms() (alarms []model.Alarm) {
	for _, c := range p.Copies {
		alarms = append(alarms, c.Alarms...)
	}
	for _, t := range p.Tasks {
		alarms = append(alarms, t.ShareAlarms()...)
	}
	return alarms
}

// Interval returns the longest time between two runs of a working task.
func Interval(s task.Settings) time.Duration {
	every := time.Duration(s.EverySeconds) * time.Second
	hours := plan.HoursOf(s)
	if hours.Outside > 0 {
		return every
	}
	return every + hours.Window.Shut()
}

// Lateness judges the age of a copy by the settings of its task.
func Lateness(age time.Duration, s task.Settings) Severity {
	switch interval := Interval(s); {
	case !plan.Late(age, interval):
		return OK
	case plan.Critical(age, interval):
		return Critical
	default:
		return Degraded
	}
}

// LatenessOfTask is like Lateness, except that a place that may be away is late only once it is overdue.
func LatenessOfTask(lag time.Duration, s task.Settings) Severity {
	switch {
	case !s.MayBeAway():
		return Lateness(lag, s)
	case IsOverdue(lag, s):
		return Degraded
	}
	return OK
}

// Assess returns the protection of every share that is meant to have a copy.
// A share whose tasks are all disabled is not.
func Assess(inv *inventory.Inventory, now time.Time) []Protection {
	return AssessTree(sharetree.Of(inv), now)
}

// AssessTree is like Assess, for a caller that has the tree.
func AssessTree(tree *sharetree.Tree, now time.Time) []Protection {
	inv := tree.Inventory
	var result []Protection
	for _, p := range subjects(tree) {
		p.Copies, p.Lacking = copiesOf(inv, p, now)
		if p.Goal.IsShort() { // the copies of other policies and tasks do not make up for the one that has no place
			p.Goal.Wanted = max(p.Goal.Wanted, p.CurrentCopies()+1)
		}
		for _, t := range p.Tasks {
			p.Omits = t.Omits
			p.Uncovered = t.Uncovered
		}
		_, sourceIsMember := inv.Member(p.Share.Appliance)
		switch {
		case sourceIsMember && len(p.Tasks) == 0 && slices.ContainsFunc(p.Copies, func(c Copy) bool { return c.Inherited }):
			p.Status, p.Severity = Orphaned, Degraded
		case sourceIsMember:
			p.Status, p.Severity = judge(inv, p)
		default:
			p.Status, p.Severity = Orphaned, Degraded
		}
		result = append(result, p)
	}
	judgeNesting(result)
	MarkWholes(result)
	markRecovered(result)
	return result
}

// isBehind reports whether c lacks a change that a run of one of the share's tasks has failed to copy. A copy that none of them
// writes has the change only if it equals one that has.
func isBehind(c inventory.Copy, tasks []inventory.Task) bool {
	if i := slices.IndexFunc(tasks, func(t inventory.Task) bool { return t.Route() == c.Route() }); i >= 0 {
		return tasks[i].Behind
	}
	lacksChange := func(t inventory.Task) bool { return t.Behind }
	vouches := func(t inventory.Task) bool { return !t.Behind && t.Base == c.Snapshot }
	return slices.ContainsFunc(tasks, lacksChange) && !slices.ContainsFunc(tasks, vouches)
}

// isDirect reports whether c was sent from the share itself.
func isDirect(inv *inventory.Inventory, share inventory.ShareID, c inventory.Copy) bool {
	writer, _ := inv.Writer(c.Route())
	return c.ID.Source == share.Appliance && writer.Kind != lifecycle.Relay // the source can relay from its second pool
}

// failedAsRelay reports whether c could not be read for the verification of a copy that was relayed from it, and
// has not been verified since.
func failedAsRelay(inv *inventory.Inventory, c inventory.Copy, all []inventory.Copy) bool {
	return slices.ContainsFunc(all, func(next inventory.Copy) bool {
		if !next.SourceDamaged || !next.VerifiedAt.After(c.VerifiedAt) {
			return false
		}
		writer, _ := inv.Writer(next.Route())
		return writer.Kind == lifecycle.Relay && next.ID.Source == c.ID.Holder && writer.Pool == c.ID.Pool
	})
}

// currentAsOf returns when c last equalled the share. A relay vouches only for
// its own replica, so a relayed copy is as current as a direct copy of the same snapshot.
func currentAsOf(inv *inventory.Inventory, share inventory.ShareID, c inventory.Copy, all []inventory.Copy) time.Time {
	if isDirect(inv, share, c) {
		return inv.AsOf(c)
	}
	asOf := c.TakenAt
	for _, direct := range all {
		same := isDirect(inv, share, direct) && direct.Snapshot == c.Snapshot && !c.Snapshot.IsZero()
		if same && inv.AsOf(direct).After(asOf) {
			asOf = inv.AsOf(direct)
		}
	}
	return asOf
}

// judge returns the most urgent finding about a share.
func judge(inv *inventory.Inventory, p Protection) (Status, Severity) {
	drifts := func(d inventory.Drift) bool {
		return slices.ContainsFunc(p.Tasks, func(t inventory.Task) bool { return t.Drift == d })
	}
	status, severity := judgeCopies(inv, p)
	switch {
	case drifts(inventory.Deleted), drifts(inventory.Replaced):
		return Deleted, Critical
	case drifts(inventory.Undecided):
		return Undecided, Critical
	case slices.ContainsFunc(p.Copies, func(c Copy) bool { return c.SourceDamaged }):
		return SourceDamaged, Critical
	case len(p.Rivals) > 0:
		return Split, Critical
	case drifts(inventory.Reverting):
		return Restoring, Degraded
	case drifts(inventory.Diverged):
		return Diverged, Degraded
	case severity == Critical:
		return status, severity
	case drifts(inventory.RolledBack):
		return Pending, Degraded
	case drifts(inventory.Displaced):
		return Displaced, Degraded
	case drifts(inventory.Unreadable):
		return SourceOffline, Degraded
	case severity == OK && p.HasAlarm(model.MassChange):
		return MassChange, Degraded
	case severity == OK && p.HasAlarm(model.AbandonedBranch):
		return NewerWork, Degraded
	case severity == OK && len(p.Omits) > 0:
		return Incomplete, Degraded
	case severity == OK && len(p.Uncovered) > 0:
		return Uncovered, Degraded
	case status == Safe && p.countHolders(p.meetsGoal) < p.Goal.Wanted, status == Away && p.Goal.IsShort():
		return TooFewCopies, Degraded
	default:
		return status, severity
	}
}

// judgeCopies judges a share by its best copy.
func judgeCopies(inv *inventory.Inventory, p Protection) (Status, Severity) {
	intact := seq.Filter(p.Copies, func(c Copy) bool { return c.State == inventory.Intact })
	switch {
	case slices.ContainsFunc(intact, Copy.IsCurrent):
		return Safe, OK
	case p.waitsForDisk(inv):
		return Away, OK
	case slices.ContainsFunc(intact, func(c Copy) bool { return c.Lateness == OK && c.IsWhole() }):
		return Offline, Degraded
	case slices.ContainsFunc(intact, func(c Copy) bool { return c.Lateness == OK }):
		return Incomplete, Degraded
	case slices.ContainsFunc(intact, func(c Copy) bool { return c.Lateness == Degraded }):
		return Late, Degraded
	case len(intact) > 0:
		return Late, Critical
	case slices.ContainsFunc(p.Tasks, func(t inventory.Task) bool { return awaitsCopy(inv, t) }):
		return Pending, Degraded
	default:
		return NoCopy, Critical
	}
}

// awaitsCopy reports whether t is working normally towards a first confirmed copy.
func awaitsCopy(inv *inventory.Inventory, t inventory.Task) bool {
	_, targetIsMember := inv.Member(t.Target)
	c, exists := inv.Copy(t.Route())
	unusable := exists && c.Share == t.Share.Subvolume && c.State != inventory.Unconfirmed
	return targetIsMember && !t.Failing && !unusable && !inv.Missing(t)
}

// NeedsRun reports whether the disks no longer match the last run of t, so that
// the next run should not wait for the schedule.
func NeedsRun(inv *inventory.Inventory, t inventory.Task) bool {
	target, _ := inv.Member(t.Target)
	if t.TargetOff {
		return t.Phase.Runs() && target.ServiceOn
	}
	if t.Phase == task.TargetPromoted {
		return target.Covers(t.TargetPool) && promotionSettled(inv, t)
	}
	if t.Phase != task.Active {
		return false
	}
	if t.Drift == inventory.RolledBack { // even if it is failing, as it does while its share is missing
		return true
	}
	if t.Failing {
		return false
	}
	c, exists := inv.Copy(t.Route())
	lostNewest := !c.Snapshot.IsZero() && c.Snapshot != t.Base
	lacksWantedFiles := !c.Ignored.IsZero() && !t.Settings.IgnoresFiles()
	isRepairedByRun := (c.State == inventory.Damaged || lacksWantedFiles) && model.IsVault(t.TargetPool)
	return inv.Checked(t) && (!exists || lostNewest || isRepairedByRun || c.State == inventory.Modified || c.State == inventory.Promoted)
}

// promotionSettled reports whether the promotion that blocks t was undone or
// reversed. The next run then resumes or retires the task.
func promotionSettled(inv *inventory.Inventory, t inventory.Task) bool {
	c, _ := inv.Copy(t.Route())
	promoted := inventory.ShareID{Appliance: t.Target, Subvolume: c.Promotion.Subvolume}
	return c.State != inventory.Promoted || slices.ContainsFunc(inv.Tasks(), func(back inventory.Task) bool {
		return back.Share == promoted && back.Target == t.Share.Appliance && back.Phase.Runs()
	})
}
