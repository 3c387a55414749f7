package health

import (
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/facts/sharetree"
)

// Copy is one share in one place. If the place has reported nothing, inventory.Copy only names it.
type Copy struct {
	inventory.Copy
	Health   Standing
	Writer   inventory.Task // zero if no member reports one
	Origin   certs.ID       // the appliance of its share, which differs from its sender after a relay
	Age      time.Duration
	Lateness Severity
	Away     bool     // its place may be absent, and is. Offline also covers an unreachable holder.
	Missing  []string // nested subvolumes of which its pool has no intact copy, relative to the share

	IgnoredUncopied bool // see loss.Survey.LacksCopyOfIgnored

	behind  bool // it lacks a change that a run has failed to copy, and is therefore late at any age
	excused bool // its disk is Away or catching up, and it is no older than its task allows
}

// IsWhole reports whether c and all of its nested parts are intact.
func (c Copy) IsWhole() bool { return c.State == inventory.Intact && len(c.Missing) == 0 }

// IsCurrent reports whether c is confirmed, intact, whole and up to date. It then protects its share, even if its task is
// paused or refused.
func (c Copy) IsCurrent() bool { return c.IsWhole() && c.Lateness == OK && !c.Offline }

// staysCurrent is like IsCurrent, but fails for a copy whose task is disabled.
func (c Copy) staysCurrent() bool {
	return c.IsCurrent() && c.Health.Reason != copystate.ReasonDisabled
}

// IsOverdue reports whether c is Away and older than its task allows.
func (c Copy) IsOverdue() bool { return c.Away && IsOverdue(c.Age, c.Writer.Settings) }

// LacksChange reports whether a run has failed to copy a change that c does not have.
func (c Copy) LacksChange() bool { return c.behind }

// OfTask returns the copy that t writes, which need not exist yet. t may be newer than its entry in the tree.
func OfTask(tree *sharetree.Tree, t inventory.Task, now time.Time) Copy {
	reported, exists := tree.Copy(t.Route())
	if !exists {
		return awaitedCopy(tree.Inventory, t)
	}
	return ofRoute(tree, reported, t, now)
}

// OfReplica is like OfTask for a reported copy, which may be newer than its entry in the tree.
func OfReplica(tree *sharetree.Tree, reported inventory.Copy, now time.Time) Copy {
	writer, _ := tree.Writer(reported.Route())
	return ofRoute(tree, reported, writer, now)
}

// ofRoute judges a copy as AssessTree does, without the other shares.
func ofRoute(tree *sharetree.Tree, reported inventory.Copy, writer inventory.Task, now time.Time) Copy {
	p := Protection{Share: inventory.ShareID{Appliance: reported.ID.Source, Subvolume: reported.Share}, Node: originOf(tree, reported)}
	if p.Node != nil {
		p.Share = p.Node.ShareID
		p.Name = p.Node.Name
		p.Tasks = seq.Filter(p.Node.Tasks, func(t inventory.Task) bool { return t.Kind == lifecycle.Replicate && t.Phase.Runs() })
	}
	if i := slices.IndexFunc(p.Tasks, func(t inventory.Task) bool { return t.Route() == writer.Route() }); i >= 0 {
		p.Tasks[i] = writer
	}
	return assessCopy(tree.Inventory, p, reported, writer, now)
}

// originOf returns the share that c is a copy of, also through a relay, or nil.
func originOf(tree *sharetree.Tree, c inventory.Copy) *sharetree.Share {
	for _, sibling := range append([]inventory.Copy{c}, tree.CopiesOf(c.Share)...) {
		if share := tree.SourceOf(sibling); share != nil {
			return share
		}
	}
	return nil
}

// copiesOf lists the copies of a share on other disks, and the places of its tasks that have none of those.
func copiesOf(inv *inventory.Inventory, p Protection, now time.Time) (copies, lacking []Copy) {
	for _, reported := range inv.CopiesOf(p.Share.Subvolume) {
		writer, _ := inv.Writer(reported.Route())
		c := assessCopy(inv, p, reported, writer, now)
		if !p.sharesDiskWith(inv, reported) {
			copies = append(copies, c)
		} else if writer.Phase.Runs() {
			lacking = append(lacking, c)
		}
	}
	for _, t := range p.Tasks {
		reported, exists := inv.Copy(t.Route())
		switch {
		case !exists:
			lacking = append(lacking, awaitedCopy(inv, t))
		case reported.Share != p.Share.Subvolume:
			lacking = append(lacking, assessCopy(inv, p, reported, t, now))
		}
	}
	return copies, lacking
}

// sharesDiskWith reports whether the failure of one disk would take both the share and c.
func (p Protection) sharesDiskWith(inv *inventory.Inventory, c inventory.Copy) bool {
	if len(p.Tasks) > 0 && c.ID.Holder == p.Share.Appliance && c.ID.Pool == p.Tasks[0].Pool {
		return true
	}
	isOnDisk := func(t inventory.Task) bool { return inv.IsOnDiskOf(c, t) }
	return slices.ContainsFunc(p.Tasks, isOnDisk) && !p.MainTask().IsGone() // it can still restore a deleted share
}

// awaitedCopy returns the copy of a task whose place reports none.
func awaitedCopy(inv *inventory.Inventory, t inventory.Task) Copy {
	c := Copy{
		Writer: t, Origin: t.Share.Appliance, Away: inv.IsAway(t),
		ID:       inventory.ReplicaID{Source: t.Share.Appliance, Holder: t.Target, Key: t.Key},
		PoolName: t.TargetPool,
		Health:   judgeAwaited(inv, t),
	}
	return c
}

// assessCopy judges one reported copy of the share p. writer may be zero.
func assessCopy(inv *inventory.Inventory, p Protection, reported inventory.Copy, writer inventory.Task, now time.Time) Copy {
	all := inv.CopiesOf(reported.Share)
	c := Copy{Copy: reported, Writer: writer, Origin: p.Share.Appliance}
	c.SourceDamaged = c.SourceDamaged && isDirect(inv, p.Share, reported)
	if c.State == inventory.Intact && (c.DamagedHistory > 0 || failedAsRelay(inv, reported, all)) {
		c.State = inventory.Damaged
	}
	holder, _ := inv.Member(c.ID.Holder)
	c.Offline = c.Offline || !holder.Online || now.Sub(c.ObservedAt) > MaxReportAge
	c.AsOf = currentAsOf(inv, p.Share, reported, all)
	if isDirect(inv, p.Share, reported) && writer.Base == reported.Snapshot && !writer.Base.IsZero() && writer.AsOf.After(c.AsOf) {
		c.AsOf = writer.AsOf
	}
	c.Age = max(now.Sub(c.AsOf), 0)

	settings := c.Settings
	if writer.Phase.Runs() {
		settings = writer.Settings
		c.Away = inv.IsAway(writer)
		c.excused = isExcused(inv, writer, c)
	} else if len(p.Tasks) > 0 {
		settings = p.Tasks[0].Settings
	}
	c.Lateness = Lateness(c.Age, settings)
	c.behind = (!c.Offline || c.Away) && isBehind(reported, p.Tasks)
	if c.behind {
		c.Lateness = max(c.Lateness, Degraded)
	}
	c.IgnoredUncopied = loss.Elsewhere(inv, now.Add(-MaxReportAge)).LacksCopyOfIgnored(reported)
	c.Missing = missingParts(inv, excusedParts(inv, p, reported), reported, partsOf(c, p.Tasks), maxNestingDepth)
	if c.IsWhole() && p.Node != nil && isEmpty(inv, p.Node, reported) { // a missing part may bring files
		c.State = inventory.Empty
	}
	c.Health = judgeCopy(inv, p, c)
	return c
}

// AllCopies returns Copies and Lacking.
func (p Protection) AllCopies() []Copy { return slices.Concat(p.Copies, p.Lacking) }

// IsRefusedByHolder reports whether the holder of c can end its refusal.
func (c Copy) IsRefusedByHolder() bool {
	return c.Health.State == copystate.Refused && c.Health.Reason.IsOfHolder()
}

// CountOfTasks counts the current copies that some tasks of the share's appliance write, and those whose places are away as
// planned. None counts as away while the share is at risk.
func (p Protection) CountOfTasks(names []string) (current, away int) {
	isOfTasks := func(c Copy) bool { return c.ID.Source == p.Share.Appliance && slices.Contains(names, c.Writer.Name) }
	current = len(seq.Filter(p.Copies, func(c Copy) bool { return isOfTasks(c) && c.staysCurrent() }))
	if p.Severity == OK {
		away = len(seq.Filter(p.AllCopies(), func(c Copy) bool { return isOfTasks(c) && c.Health.State == copystate.Away }))
	}
	return current, away
}
