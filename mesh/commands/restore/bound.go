package restore

import (
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
)

// MassChanges returns the mass-change alarms of the share of a local task, wherever they were raised.
func MassChanges(inv *inventory.Inventory, t inventory.Task) []Bound {
	var bounds []Bound
	for _, alarm := range t.ShareAlarms() {
		bounds = append(bounds, Bound{Alarm: alarm})
	}
	copies := slices.Clone(inv.CopiesOf(t.Share.Subvolume))
	// Until the first run after a recovery, the replica ends with a snapshot of the lost subvolume.
	if c, exists := inv.Copy(t.Route()); exists && c.Share != t.Share.Subvolume {
		copies = append(copies, c)
	}
	here, _ := inv.Member(t.Share.Appliance)
	for _, c := range append(copies, seq.Filter(here.Copies, t.Continues)...) {
		for _, alarm := range c.Alarms {
			bounds = append(bounds, Bound{Alarm: alarm, Copy: c, OfFormerHost: t.Continues(c)})
		}
	}
	return seq.Filter(bounds, func(b Bound) bool { return b.Kind == model.MassChange })
}

// IsNamedBefore reports whether the name of a snapshot denotes an earlier time than another. Within a second,
// the first name has no fraction.
func IsNamedBefore(name, other string) bool {
	return strings.TrimSuffix(name, "Z") < strings.TrimSuffix(other, "Z")
}

// Bound is a mass-change alarm with the history of the place that raised it.
type Bound struct {
	model.Alarm
	Copy    inventory.Copy   // zero for the source's own snapshots
	History []model.Snapshot // oldest first; empty if the place cannot be asked
	Pinned  string           // the guard's own choice, if boundsOf has replaced Snapshot

	// OfFormerHost means that the change happened on the appliance from which a failover or failback took the share.
	OfFormerHost bool
}

// IsLocal reports whether the source's own snapshots raised the alarm.
func (b Bound) IsLocal() bool { return b.Copy.ID == inventory.ReplicaID{} }

// IsOutOfReach reports whether the place of b could not be asked.
func (b Bound) IsOutOfReach() bool { return !b.IsLocal() && len(b.History) == 0 }

// Next returns the first snapshot that the place got after the pinned one.
func (b Bound) Next() (model.Snapshot, bool) {
	i := slices.IndexFunc(b.History, func(s model.Snapshot) bool { return IsNamedBefore(b.Snapshot, s.Name) })
	if i < 0 {
		return model.Snapshot{}, false
	}
	if b.IsLocal() && i > 0 {
		return model.WithCause(b.History[i-1], b.SeenAt, b.History[i:])[0], true
	}
	return b.History[i], true
}

// FollowsAnother reports whether the place of b has an earlier one among bounds.
func (b Bound) FollowsAnother(bounds []Bound) bool {
	return slices.ContainsFunc(bounds, func(other Bound) bool {
		return other.Copy.ID == b.Copy.ID && IsNamedBefore(other.Snapshot, b.Snapshot)
	})
}

// hasSampled reports whether the place of b has found the evidence itself. A vault only repeats that of its source.
func (b Bound) hasSampled() bool { return b.HasEvidence() && !model.IsVault(b.Copy.PoolName) }

// tightens reports whether b shows that the change which raised loose began later than loose says.
func (b Bound) tightens(loose Bound) bool {
	pinned, isListed := Selector{Text: b.Snapshot}.Find(b.History)
	if !isListed || b.Copy.ID == loose.Copy.ID {
		return false
	}
	// Both appliances may take snapshots during a failover, so their names do not order them.
	isFirstCopy := b.History[0].Origin == pinned.Origin
	if b.OfFormerHost && loose.spansTakeoverOf(pinned) {
		return !isFirstCopy || model.IsNearlyAll(b.Lost, loose.Lost)
	}
	if !IsNamedBefore(loose.Snapshot, b.Snapshot) || (loose.OfFormerHost && pinned.Share != loose.PinnedAt.Share) {
		return false
	}
	// Evidence dates an attack. A count cannot, because it includes the work before. A source keeps too few snapshots to date a slow one.
	datesAttack := b.hasSampled() && (b.IsSudden() || (!b.IsLocal() && !isFirstCopy))
	switch {
	case loose.hasSampled() && !b.hasSampled():
		return false
	case datesAttack && !loose.hasSampled():
		return b.Overlaps(loose.Alarm)
	}
	// A place whose first copy dates from the middle of an attack has seen less of it.
	if isFirstCopy && b.Lost < loose.Lost && !datesAttack {
		return false
	}
	// So has a source whose retention deleted the snapshot from before a slow start.
	if b.IsLocal() && !datesAttack && !model.IsNearlyAll(b.Lost, loose.Lost) {
		return false
	}
	next, isKnown := loose.Next()
	if !isKnown {
		return pinned.Taken.Before(loose.Raised())
	}
	if next.Share == pinned.Share && next.Provenance.Sequence != 0 {
		return pinned.Provenance.Sequence < next.Provenance.Sequence
	}
	return IsNamedBefore(pinned.Name, next.Name)
}

// spansTakeoverOf reports whether the share got the work in s, a snapshot of another appliance, between the pinned
// snapshot and the one that raised the alarm.
func (b Bound) spansTakeoverOf(s model.Snapshot) bool {
	pinned, isListed := Selector{Text: b.Snapshot}.Find(b.History)
	seen := slices.IndexFunc(b.History, func(later model.Snapshot) bool { return later.Point().Reaches(b.SeenAt) })
	if !isListed || seen < 0 || pinned.Share == s.Share {
		return false
	}
	hasWork := func(other model.Snapshot) bool {
		return model.Compare(other.Position(), s.Position()).InTime().Covers()
	}
	return !hasWork(pinned) && hasWork(b.History[seen])
}

// Tightest returns the bounds of one subvolume that no other tightens.
func Tightest(bounds []Bound) []Bound {
	return seq.Filter(bounds, func(b Bound) bool {
		return !slices.ContainsFunc(bounds, func(other Bound) bool {
			// Without the history of b, only a place's first alarm is known not to pin a state from within the attack.
			mayBeAftermath := b.IsOutOfReach() && other.FollowsAnother(bounds)
			return other.tightens(b) && !mayBeAftermath
		})
	})
}
