package shares

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/state"
)

// Relation says how a subvolume relates to the one in the record of a share.
type Relation uint8

// The relations.
const (
	Same        Relation = iota // the recorded subvolume, possibly renamed
	Descendant                  // made from it, or from one of its snapshots
	Untraceable                 // made from a snapshot that is deleted or was received; no other share claims it
	Undecided                   // like Untraceable, but another share has the same claim
	Rebuilt                     // a new part in the place of a deleted one
	Unrelated                   // the recorded subvolume is gone, and this one has only its name
	Gone                        // there is none
)

// Continues reports whether the subvolume is the share's own, without the owner's consent.
func (r Relation) Continues() bool { return r == Same || r == Descendant || r == Untraceable }

// known is a share with the facts about its tasks that are not archived.
type known struct {
	state.Share
	earlierNames []string // to which a swap may return
	places       []state.PolicyTarget
}

func placeOf(t state.Task) state.PolicyTarget {
	return state.PolicyTarget{Appliance: t.Target, Pool: t.TargetPool}
}

func (k known) names() []string { return append([]string{k.Name}, k.earlierNames...) }

// disk has the subvolumes that are recorded for some shares, or have one of their names.
type disk struct {
	byUUID     map[btrfs.UUID]btrfs.Share
	byName     map[string]btrfs.Share
	ancestry   map[btrfs.UUID][]ancestor // of those that have another's name, starting with themselves
	lastChange map[btrfs.UUID]uint64     // of those that were renamed
}

// ancestor is a link in the chain of snapshots that a subvolume was made from.
type ancestor struct {
	uuid     btrfs.UUID
	restored *model.Restoration // nil unless btrmesh made it from a snapshot
	isLast   bool               // it is deleted or was received, so its own parent is unknown
}

// match is the subvolume that a share has now.
type match struct {
	Subvolume btrfs.Share // zero if it is Gone
	Relation  Relation
}

// reconcile interprets what the owner has done to the subvolumes of one pool. It returns a match for each recorded
// subvolume.
//
// A share follows its subvolume through renames. A swap puts another subvolume under its name, and so does deleting
// and recreating it. The ancestry of the new subvolume tells the two apart.
func reconcile(all []known, d disk) map[btrfs.UUID]match {
	r := reconciler{disk: d, all: slices.Clone(all), matches: map[btrfs.UUID]match{}}
	presentName := func(k known) string { return cmp.Or(d.byUUID[k.Subvolume].Name, k.Name) }
	slices.SortFunc(r.all, func(a, b known) int { return cmp.Compare(presentName(a), presentName(b)) }) // parts come last
	for _, k := range r.all {
		r.matches[k.Subvolume] = r.match(k)
	}
	return r.matches
}

type reconciler struct {
	disk
	all     []known
	matches map[btrfs.UUID]match
}

func (r reconciler) match(k known) match {
	named, isTaken := r.occupant(k, k.Name)
	if isTaken {
		if relation := r.relate(k, named); relation != Unrelated {
			return match{named, relation}
		}
	}
	own, exists := r.byUUID[k.Subvolume]
	// A swap takes two renames, and the share may have been seen between them.
	for _, name := range k.earlierNames {
		candidate, found := r.occupant(k, name)
		if !found || candidate.ReadOnly {
			continue
		}
		relation := r.relate(k, candidate)
		if relation != Unrelated && (!exists || r.wasMovedAside(k, own, candidate)) {
			return match{candidate, relation}
		}
	}
	switch {
	case exists:
		return match{own, Same}
	case !isTaken:
		return match{Relation: Gone}
	case r.isInsideKeptShare(named.Name) && !k.OnFormerDisk: // the owner has not deleted a part that stayed on that disk
		return match{named, Rebuilt}
	}
	return match{named, Unrelated}
}

// occupant returns the subvolume that has one of the names of k instead of it.
func (d disk) occupant(k known, name string) (btrfs.Share, bool) {
	named, found := d.byName[name]
	return named, found && named.UUID != k.Subvolume && named.Elsewhere == k.Elsewhere
}

// relate weighs the claim of k to a subvolume against those of the other shares.
func (r reconciler) relate(k known, candidate btrfs.Share) Relation {
	var rivals []known
	for _, other := range r.all {
		isOwner := other.Subvolume == candidate.UUID
		if isOwner && slices.ContainsFunc(other.places, func(p state.PolicyTarget) bool { return slices.Contains(k.places, p) }) {
			return Unrelated // it has its own replica there
		}
		isSameShare := other.ID == k.ID || Includes(other.Share, k.Subvolume) || Includes(k.Share, other.Subvolume)
		isNewcomer := isOwner && len(other.Former) == 0
		if other.Name == candidate.Name && len(other.places) > 0 && !isSameShare && !isNewcomer {
			rivals = append(rivals, other)
		}
	}
	relation := r.trace(k, candidate, rivals)
	isContested := slices.ContainsFunc(rivals, func(other known) bool { return other.Role != Deleted })
	switch {
	case relation != Untraceable || !isContested:
		return relation
	case k.Name != candidate.Name || k.Role == Deleted: // a rival has had the name since
		return Unrelated
	}
	return Undecided
}

// trace follows the ancestry of a subvolume to the nearest link that is known to belong to a share.
func (r reconciler) trace(k known, candidate btrfs.Share, rivals []known) Relation {
	_, exists := r.byUUID[k.Subvolume]
	for _, link := range r.ancestry[candidate.UUID] {
		switch {
		case Includes(k.Share, link.uuid):
			return Descendant
		case link.restored != nil && link.restored.InPlace && exists:
			return Unrelated // a rollback has filled the gap that a part left when it was moved
		case slices.ContainsFunc(rivals, func(other known) bool { return Includes(other.Share, link.uuid) }):
			return Unrelated
		case link.restored != nil:
			return relateRestored(k.Share, *link.restored)
		case link.isLast:
			return Untraceable
		}
	}
	return Unrelated
}

// relateRestored relates a subvolume that btrmesh has made to s. A promotion continues only the subvolumes whose work it has:
// the ID alone would also match the stand-in of an earlier failover.
func relateRestored(s state.Share, restored model.Restoration) Relation {
	forksFrom := func(subvolume btrfs.UUID) bool {
		return slices.ContainsFunc(restored.Forks, func(fork model.Fork) bool { return fork.Share == subvolume })
	}
	switch {
	case forksFrom(s.Subvolume):
		return Descendant
	case !restored.Promoted && (Includes(s, restored.ShareID()) || Includes(s, restored.Of)):
		return Descendant
	case slices.ContainsFunc(s.Former, forksFrom):
		return Untraceable
	}
	return Unrelated
}

// wasMovedAside tells a share that made room for candidate from one that was renamed and is still in use. The latter
// has changed since the rename, and candidate was made after it. A part goes with the share around it.
func (r reconciler) wasMovedAside(k known, own, candidate btrfs.Share) bool {
	for _, dir := range slices.Backward(nesting.Parents(own.Name)) {
		enclosing, isSubvolume := r.byName[dir]
		if !isSubvolume || nesting.Contains(dir, candidate.Name) {
			continue
		}
		if slices.ContainsFunc(r.all, func(outer known) bool { return slices.Contains(outer.Former, enclosing.UUID) }) {
			return true
		}
		if outer, isKnown := r.matches[enclosing.UUID]; isKnown {
			return outer.Relation != Same
		}
	}
	madeBeforeRename := candidate.ID <= k.Renamed.NewestID
	unchangedSinceRename := r.lastChange[own.UUID] <= k.Renamed.LastChange
	return madeBeforeRename || unchangedSinceRename
}

// isInsideKeptShare reports whether a name lies in a share that still has its subvolume.
func (r reconciler) isInsideKeptShare(name string) bool {
	return slices.ContainsFunc(nesting.Parents(name), func(dir string) bool {
		outer, isKnown := r.matches[r.byName[dir].UUID]
		return isKnown && outer.Relation == Same
	})
}
