package space

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
)

// tally is a subject with the data that counts for it.
type tally struct {
	subject
	held   map[Reason]uint64
	shared uint64
	whole  uint64   // freed by deleting the subject
	alone  []uint64 // by snapshot: freed by deleting only that one
	ending []uint64 // by snapshot: freed once it and all earlier deletable ones are deleted
}

// owner is the place of a subvolume among the subjects.
type owner struct {
	tally    *tally
	position int // in its snapshots; -1 for the live share
	reason   Reason
}

// attribute divides the data among the subjects. It returns the largest first.
func attribute(subjects []subject, groups []btrfs.ExtentGroup) []*tally {
	tallies := make([]*tally, len(subjects))
	owners := map[uint64]owner{}
	for i, s := range subjects {
		t := &tally{subject: s, held: map[Reason]uint64{}, alone: make([]uint64, len(s.snapshots)), ending: make([]uint64, len(s.snapshots))}
		tallies[i] = t
		if s.live.ID != 0 {
			owners[s.live.ID] = owner{t, -1, Live}
		}
		for position, snap := range s.snapshots {
			owners[snap.id] = owner{t, position, snap.reason}
		}
	}
	for _, group := range groups {
		var known []owner
		for _, id := range group.Subvolumes {
			if o, isKnown := owners[id]; isKnown {
				known = append(known, o)
			}
		}
		if len(known) > 0 {
			count(known, len(known) < len(group.Subvolumes), group.Bytes)
		}
	}
	slices.SortStableFunc(tallies, func(a, b *tally) int { return cmp.Or(cmp.Compare(b.bytes(), a.bytes()), cmp.Compare(a.Name, b.Name)) })
	return tallies
}

// count adds data to the tallies of its owners. hasStranger means that another subvolume refers to it too.
func count(owners []owner, hasStranger bool, bytes uint64) {
	main := slices.MinFunc(owners, func(a, b owner) int { return slices.Index(reasons, a.reason) - slices.Index(reasons, b.reason) })
	if hasStranger && main.reason != Live {
		main.reason = OtherSubvolume
	}
	main.tally.held[main.reason] += bytes

	involved := []*tally{main.tally}
	for _, o := range owners {
		if !slices.Contains(involved, o.tally) {
			involved = append(involved, o.tally)
			o.tally.shared += bytes
		}
	}
	if hasStranger || len(involved) > 1 {
		return
	}
	t := main.tally
	t.whole += bytes
	if main.reason == Live {
		return
	}
	if len(owners) == 1 {
		t.alone[main.position] += bytes
	}
	if !slices.ContainsFunc(owners, func(o owner) bool { return !t.snapshots[o.position].deletable }) {
		t.ending[slices.MaxFunc(owners, func(a, b owner) int { return a.position - b.position }).position] += bytes
	}
}

func (t *tally) bytes() (sum uint64) {
	for _, bytes := range t.held {
		sum += bytes
	}
	return sum
}

// cuts lists the deletions of old snapshots, smallest first. Each frees more than the one before.
func (t *tally) cuts() []Option {
	var cuts []Option
	var listed uint64 // the bytes that the last one frees
	cut := Option{Action: DeleteOld}
	for i, s := range t.snapshots[:max(len(t.snapshots)-1, 0)] {
		next := t.snapshots[i+1]
		if next.taken.Before(s.taken) { // after a jump of the clock, a deletion by time selects others
			break
		}
		if !s.deletable {
			continue
		}
		cut.Snapshot = next.name
		cut.Taken = next.taken
		if s.isBin() {
			cut.DeletedFiles = true
		} else {
			cut.Snapshots++
		}
		cut.Frees += t.ending[i]
		if s.unsent {
			cut.Unsent++
		}
		if cut.Frees > listed && !next.isBin() {
			listed = cut.Frees
			cuts = append(cuts, cut)
		}
	}
	return cuts
}

// maxPinOptions limits the pinned snapshots that are offered for one holding.
const maxPinOptions = 3

// options returns the deletions that free space, least destructive first.
func (t *tally) options() []Option {
	var options []Option
	if cuts := t.cuts(); len(cuts) > 0 {
		all := cuts[len(cuts)-1]
		if half := cuts[slices.IndexFunc(cuts, func(c Option) bool { return 2*c.Frees >= all.Frees })]; half.Frees < all.Frees {
			options = append(options, half)
		}
		options = append(options, all)
	}
	var pinned []Option
	for i, s := range t.snapshots {
		isReleasable := s.reason == Pinned || s.reason == BeforeRollback
		if isReleasable && len(s.entry.Pins) > 0 && t.alone[i] > 0 && i < len(t.snapshots)-1 {
			pinned = append(pinned, Option{Action: DeletePinned, Snapshot: s.name, Taken: s.taken, Snapshots: 1, Frees: t.alone[i]})
		}
	}
	slices.SortStableFunc(pinned, func(a, b Option) int { return cmp.Compare(b.Frees, a.Frees) })
	options = append(options, pinned[:min(len(pinned), maxPinOptions)]...)
	switch {
	case t.whole == 0:
	case t.Kind == Replica:
		options = append(options, Option{Action: DeleteReplica, Snapshots: countSnapshots(t.snapshots), Frees: t.whole})
	case t.Kind == ReadOnlyShare:
		options = append(options, Option{Action: DeleteShare, Snapshots: countSnapshots(t.snapshots), Frees: t.whole})
	}
	return options
}

func (t *tally) holding() Holding {
	h := t.Holding
	if h.Kind != Unfinished {
		h.Snapshots = countSnapshots(t.snapshots)
	}
	h.Bytes = t.bytes()
	h.Shared = t.shared
	h.Options = t.options()
	for _, reason := range reasons {
		if t.held[reason] > 0 {
			h.Held = append(h.Held, Held{reason, t.held[reason]})
		}
	}
	return h
}
