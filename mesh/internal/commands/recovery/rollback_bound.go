package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/support/seq"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/state"
)

// An alarm bounds the start of a mass change: it lies between the pinned snapshot and the next one in that place.
// A place that gets few copies gives a loose bound. Other places and the local snapshots can tighten it.

// bound is a mass-change alarm with the history of the place that raised it.
type bound struct {
	model.Alarm
	copy    inventory.Copy   // zero for the source's own snapshots
	history []model.Snapshot // oldest first; empty if the place cannot be asked
	pinned  string           // the guard's own choice, if boundsOf has replaced Snapshot

	// ofFormerHost means that the change happened on the appliance from which a failover or failback took the share.
	ofFormerHost bool
}

func (b bound) isLocal() bool { return b.copy.ID == inventory.ReplicaID{} }

func (b bound) isOutOfReach() bool { return !b.isLocal() && len(b.history) == 0 }

func (b bound) raised() time.Time { return b.Until.Add(-model.GuardPinDuration) }

// next returns the first snapshot that the place got after the pinned one.
func (b bound) next() (model.Snapshot, bool) {
	i := slices.IndexFunc(b.history, func(s model.Snapshot) bool { return isNamedBefore(b.Snapshot, s.Name) })
	if i < 0 {
		return model.Snapshot{}, false
	}
	if b.isLocal() && i > 0 {
		return model.WithCause(b.history[i-1], b.SeenAt, b.history[i:])[0], true
	}
	return b.history[i], true
}

// followsAnother reports whether the place of b has an earlier one among bounds.
func (b bound) followsAnother(bounds []bound) bool {
	return slices.ContainsFunc(bounds, func(other bound) bool {
		return other.copy.ID == b.copy.ID && isNamedBefore(other.Snapshot, b.Snapshot)
	})
}

// tightens reports whether b shows that the change which raised loose began later than loose says.
func (b bound) tightens(loose bound) bool {
	pinned, isListed := Selector{Text: b.Snapshot}.find(b.history)
	if !isListed || b.copy.ID == loose.copy.ID {
		return false
	}
	// Both appliances may take snapshots during a failover, so their names do not order them.
	isFirstCopy := b.history[0].Origin == pinned.Origin
	if b.ofFormerHost && loose.spansTakeoverOf(pinned) {
		return !isFirstCopy || model.IsNearlyAll(b.Lost, loose.Lost)
	}
	if !isNamedBefore(loose.Snapshot, b.Snapshot) || (loose.ofFormerHost && pinned.Share != loose.PinnedAt.Share) {
		return false
	}
	// A place whose first copy dates from the middle of an attack has seen less of it.
	if isFirstCopy && b.Lost < loose.Lost {
		return false
	}
	// So has a source whose retention deleted the snapshot from before a slow start.
	if b.isLocal() && !model.IsNearlyAll(b.Lost, loose.Lost) {
		return false
	}
	next, isKnown := loose.next()
	if !isKnown {
		return pinned.Taken.Before(loose.raised())
	}
	if next.Share == pinned.Share && next.Provenance.Sequence != 0 {
		return pinned.Provenance.Sequence < next.Provenance.Sequence
	}
	return isNamedBefore(pinned.Name, next.Name)
}

// spansTakeoverOf reports whether the share got the work in s, a snapshot of another appliance, between the pinned
// snapshot and the one that raised the alarm.
func (b bound) spansTakeoverOf(s model.Snapshot) bool {
	pinned, isListed := Selector{Text: b.Snapshot}.find(b.history)
	seen := slices.IndexFunc(b.history, func(later model.Snapshot) bool { return later.Point().Reaches(b.SeenAt) })
	if !isListed || seen < 0 || pinned.Share == s.Share {
		return false
	}
	hasWork := func(other model.Snapshot) bool { return model.Compare(other.Position(), s.Position()).Covers() }
	return !hasWork(pinned) && hasWork(b.history[seen])
}

// unjudged returns the first state in the history of a share that lies within b. It may precede the change or not.
func (b bound) unjudged(pinned model.Snapshot, history []model.Snapshot) (model.Snapshot, bool) {
	next, _ := b.next()
	for _, s := range history {
		if slices.ContainsFunc(s.Pins, model.Pin.SavesState) { // the owner has rejected it
			continue
		}
		sameShare := s.Share == pinned.Share && s.Share == next.Share
		if at := s.Provenance.Sequence; sameShare && pinned.Provenance.Sequence < at && at < next.Provenance.Sequence {
			return s, true
		}
	}
	return model.Snapshot{}, false
}

// outOfReach returns the bound that would decide, if its place could be asked whether it tightens the others.
func outOfReach(bounds []bound) (bound, bool) {
	if len(bounds) == 0 {
		return bound{}, false
	}
	first, _ := lastIncident(bounds)
	loose := bounds[slices.IndexFunc(bounds, func(b bound) bool { return b.Snapshot == first })]
	end := loose.raised().UTC().Format(snapshotLayout)
	if next, isKnown := loose.next(); isKnown && next.Name != "" {
		end = next.Name
	}
	incident := seq.Filter(bounds, func(b bound) bool { return !isNamedBefore(b.Snapshot, first) })
	for _, b := range incident {
		isWithin := b.Snapshot != first && isNamedBefore(b.Snapshot, end)
		if b.isOutOfReach() && isWithin && !b.followsAnother(incident) {
			return b, true
		}
	}
	return bound{}, false
}

// tightest returns the bounds of one subvolume that no other tightens.
func tightest(bounds []bound) []bound {
	return seq.Filter(bounds, func(b bound) bool {
		return !slices.ContainsFunc(bounds, func(other bound) bool {
			// Without the history of b, only a place's first alarm is known not to pin a state from within the attack.
			mayBeAftermath := b.isOutOfReach() && other.followsAnother(bounds)
			return other.tightens(b) && !mayBeAftermath
		})
	})
}

// boundsOf returns the tightest bounds of the mass changes in one subvolume, which has the given tasks.
func (in rollbackPool) boundsOf(ctx context.Context, inv *inventory.Inventory, tasks []inventory.Task) ([]bound, error) {
	var bounds []bound
	for _, t := range tasks {
		bounds = append(bounds, massChanges(inv, t)...)
	}
	own := in.finder.takenOf(tasks[0].Share.Subvolume)
	for i, b := range bounds {
		if b.isLocal() {
			bounds[i].history = own
		} else if n := slices.IndexFunc(in.finder.shelves, func(s *shelf) bool { return s.Copy.ID == b.copy.ID }); n >= 0 {
			bounds[i].history = in.finder.records(in.finder.shelves[n])
		}
	}
	bounds = tightest(bounds)
	for i, b := range bounds {
		later, err := in.lastWithoutLoss(ctx, own, b.Snapshot)
		if err != nil {
			return nil, err
		}
		bounds[i].pinned = b.Snapshot
		bounds[i].Snapshot = later
	}
	return bounds, nil
}

// takenOf returns the intact local snapshots that were taken of a subvolume, oldest first.
func (f *finder) takenOf(share btrfs.UUID) []model.Snapshot {
	var taken []model.Snapshot
	for _, e := range f.own {
		if e.Share == share && e.Origin == e.Local && e.IsIntact() && !e.Provenance.Unfinished {
			taken = append(taken, e.Snapshot)
		}
	}
	return taken
}

// lastWithoutLoss returns the name of the last local snapshot that has only added files to the one called pinned.
func (in rollbackPool) lastWithoutLoss(ctx context.Context, own []model.Snapshot, pinned string) (string, error) {
	start := slices.IndexFunc(own, func(s model.Snapshot) bool { return s.Name == pinned })
	if start < 0 {
		return pinned, nil
	}
	last := own[start]
	for _, s := range own[start+1:] {
		if s.Provenance.Rollback != last.Provenance.Rollback {
			break
		}
		changes, err := in.CountChanges(ctx, btrfs.CountRequest{Before: last.Local, After: s.Local})
		if in.wasPruned(err, last, s) {
			continue
		}
		if err != nil {
			return "", fmt.Errorf("compare snapshots %s and %s: %w", last.Name, s.Name, err)
		}
		if changes.Modified+changes.Deleted > 0 {
			break
		}
		last = s
	}
	return last.Name, nil
}

// wasPruned reports whether a comparison failed because retention has deleted one of its snapshots meanwhile.
func (in rollbackPool) wasPruned(failure error, compared ...model.Snapshot) bool {
	return failure != nil && slices.ContainsFunc(compared, func(s model.Snapshot) bool {
		_, err := in.Subvolume(s.Local)
		return errors.Is(err, fs.ErrNotExist)
	})
}

// historyOf returns the snapshots of a live subvolume in all places, oldest first.
func (in rollbackPool) historyOf(share btrfs.UUID) []model.Snapshot {
	return in.finder.history(share, in.finder.tasksWhere(func(t state.Task) bool { return t.ShareUUID == share }))
}

// hasReversed reports whether the share of t has been rolled back past the mass change of an alarm.
func (in rollbackPool) hasReversed(t inventory.Task, alarm bound) bool {
	share := t.Share.Subvolume
	last, found := in.reversions.Last(share)
	if _, isPending := in.reversions.Pending(share); isPending {
		return false
	}
	if alarm.ofFormerHost && alarm.Reversed {
		return true
	}
	if !found { // only the holder of an alarm can tell whether a swap has reversed it
		return alarm.Reversed && t.Drift == ""
	}
	next, _ := alarm.next()
	history := in.historyOf(share)
	if s, isListed := (Selector{Text: alarm.Snapshot}).find(history); isListed {
		staysAfterSwap := alarm.Reversed && s.Share != share && last.Rollback.Share == share
		return staysAfterSwap || last.Rollback.ReversesChange(share, s, next, history)
	}
	// Its holder is offline, and may not know of the rollback.
	r, _ := in.reversions.LastChanging(share)
	wasPassedOver := r.Kind == model.RolledBack && isNamedBefore(r.Snapshot, alarm.Snapshot) && isNamedBefore(alarm.Snapshot, r.Saved)
	return alarm.Reversed || wasPassedOver
}
