package inventory

import (
	"iter"
	"maps"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state/task"
)

// Member is a member of the mesh with its last report.
type Member struct {
	ID     certs.ID
	Online bool
	Report // zero if it has never reported
}

// Inventory is an indexed set of reports. It is immutable.
type Inventory struct {
	members map[certs.ID]Member
	tasks   []Task
	copies  []Copy
	goals   []Goal
	retired map[certs.ID][]Task // the last tasks of the members that left with their shares

	// These point into tasks and copies.
	writers map[Route]*Task
	routed  map[Route]*Copy
	byShare map[btrfs.UUID][]*Copy
	intact  map[placedShare]*Copy
}

// placedShare is a subvolume together with a pool that may have a snapshot of it.
type placedShare struct {
	holder      certs.ID
	pool, share btrfs.UUID
}

// Of indexes the reports of members. Lists keep the order of members.
func Of(members ...Member) *Inventory {
	var tasks, copies, goals int
	for _, m := range members {
		tasks += len(m.Tasks)
		copies += len(m.Copies)
		goals += len(m.Goals)
	}
	inv := &Inventory{
		members: make(map[certs.ID]Member, len(members)), retired: map[certs.ID][]Task{},
		tasks: make([]Task, 0, tasks), copies: make([]Copy, 0, copies), goals: make([]Goal, 0, goals),
		writers: make(map[Route]*Task, tasks), routed: make(map[Route]*Copy, copies),
		byShare: make(map[btrfs.UUID][]*Copy, copies), intact: make(map[placedShare]*Copy, copies),
	}
	for _, m := range members {
		inv.members[m.ID] = m
		inv.goals = append(inv.goals, m.Goals...)
		for i := range m.Copies {
			inv.copies = append(inv.copies, m.Copies[i])
			c := &inv.copies[len(inv.copies)-1]
			inv.routed[c.Route()] = c
			if !c.Share.IsZero() {
				inv.byShare[c.Share] = append(inv.byShare[c.Share], c)
			}
			for _, share := range c.intactShares() {
				inv.intact[placedShare{c.ID.Holder, c.ID.Pool, share}] = c
			}
		}
	}
	for _, m := range members {
		alarmed := seq.Filter(m.Tasks, func(t Task) bool { return len(t.Alarms) > 0 && t.Phase == task.Archived })
		for _, t := range m.Tasks {
			t = inv.withSettled(t, m.Tasks)
			t.Inherited = inv.inheritedBy(t, alarmed, m.Tasks)
			inv.tasks = append(inv.tasks, t)
			if _, replaced := inv.writers[t.Route()]; !replaced || t.Phase != task.Archived {
				inv.writers[t.Route()] = &inv.tasks[len(inv.tasks)-1]
			}
		}
	}
	return inv
}

// valueOf returns the entry that an index points to, or the zero value for nil.
func valueOf[T any](entry *T) (value T) {
	if entry != nil {
		value = *entry
	}
	return value
}

// Member returns a member, or false if the appliance is not in the mesh.
func (inv *Inventory) Member(id certs.ID) (Member, bool) {
	m, ok := inv.members[id]
	return m, ok
}

// LeftWithShare reports whether an appliance has left the mesh together with the share of c, which is therefore not lost.
// That says nothing about a share that it only relayed.
func (inv *Inventory) LeftWithShare(id certs.ID, c Copy) bool {
	tasks, isRetired := inv.retired[id]
	return isRetired && !slices.ContainsFunc(tasks, func(t Task) bool { return t.Kind == lifecycle.Relay && t.Route() == c.Route() })
}

// MemberIDs returns the members in no particular order.
func (inv *Inventory) MemberIDs() iter.Seq[certs.ID] { return maps.Keys(inv.members) }

// Tasks returns all tasks.
func (inv *Inventory) Tasks() []Task { return inv.tasks }

// Goals returns the goals of all members.
func (inv *Inventory) Goals() []Goal { return inv.goals }

// Copies returns all copies.
func (inv *Inventory) Copies() []Copy { return inv.copies }

// CopiesOf returns the copies whose newest snapshot was taken of a subvolume.
func (inv *Inventory) CopiesOf(share btrfs.UUID) []Copy {
	copies := slices.Grow([]Copy(nil), len(inv.byShare[share]))
	for _, c := range inv.byShare[share] {
		copies = append(copies, *c)
	}
	return copies
}

// IntactCopyIn returns a copy in one pool that has the newest state of a subvolume intact.
func (inv *Inventory) IntactCopyIn(holder certs.ID, pool, share btrfs.UUID) (Copy, bool) {
	c, ok := inv.intact[placedShare{holder, pool, share}]
	return valueOf(c), ok
}

// intactShares returns the subvolumes of which c is an intact copy: the present one and those that it replaced.
func (c Copy) intactShares() []btrfs.UUID {
	if c.State != Intact || c.Share.IsZero() {
		return c.EarlierShares
	}
	return append([]btrfs.UUID{c.Share}, c.EarlierShares...)
}

// Excludes reports whether the owner of a source leaves one of its shares without a copy on purpose.
func (inv *Inventory) Excludes(source certs.ID, share btrfs.UUID) bool {
	report := inv.members[source].Report
	return slices.Contains(report.Skipped, share) || slices.Contains(report.Paused, share)
}

// Copy returns the copy at the end of a route.
func (inv *Inventory) Copy(r Route) (Copy, bool) {
	c, ok := inv.routed[r]
	return valueOf(c), ok
}

// Writer returns the task at the start of a route.
func (inv *Inventory) Writer(r Route) (Task, bool) {
	t, ok := inv.writers[r]
	return valueOf(t), ok
}

// Checked reports whether the target of t has read its pool since the last
// commit. Only then can its report contradict t.
func (inv *Inventory) Checked(t Task) bool {
	target := inv.members[t.Target]
	return !t.CommittedAt.IsZero() && target.At.After(t.CommittedAt) && target.Covers(t.TargetPool)
}

// Missing reports whether the target of t has lost a replica that it once committed.
func (inv *Inventory) Missing(t Task) bool {
	_, exists := inv.routed[t.Route()]
	return !exists && inv.Checked(t)
}

// AsOf returns the last time at which c is known to have matched its sender. The
// sender may know a later time than the holder, which forgets checks in a crash.
func (inv *Inventory) AsOf(c Copy) time.Time {
	t, _ := inv.Writer(c.Route())
	if !t.Base.IsZero() && t.Base == c.Snapshot && t.AsOf.After(c.AsOf) {
		return t.AsOf
	}
	return c.AsOf
}

// Position returns the position of the newest snapshot of c. It prefers the records of the sender, which the copy may lack.
func (inv *Inventory) Position(c Copy) model.Position {
	t, _ := inv.Writer(c.Route())
	if base := t.BasePosition; base.Origin == c.Snapshot && base.Subvolume == c.Share {
		base.Filter = c.Ignored.ID()
		return base
	}
	return model.Position{
		Origin: c.Snapshot, Subvolume: c.Share, Sequence: c.Sequence, Exact: c.Exact, Forks: c.Forks, Epochs: c.Epochs, Filter: c.Ignored.ID(),
	}
}

// Covers reports whether c is proven to hold the state p or a newer one.
func (inv *Inventory) Covers(c Copy, p model.Position) bool {
	return model.Compare(inv.Position(c), p).Covers()
}

// IsReplicated reports whether a subvolume has a copy, or a task with a target in any phase.
func (inv *Inventory) IsReplicated(share btrfs.UUID) bool {
	sends := func(t Task) bool { return t.Share.Subvolume == share && !t.Target.IsZero() }
	return len(inv.byShare[share]) > 0 || slices.ContainsFunc(inv.tasks, sends)
}
