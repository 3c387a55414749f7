package catalog

import (
	"context"
	"slices"
	"strings"
	"time"
	"unicode"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Each run states the present pins of its share, and the place makes its pins of the kind model.PinSource follow them.

const (
	// PinGrace is how long a place keeps a pin that its source has removed or shortened.
	PinGrace = 7 * 24 * time.Hour
	// PinTolerance keeps the delay of a run from rewriting every pin that expires.
	PinTolerance = time.Minute
)

// TravellingPins are the snapshots of a share that its places must pin too.
type TravellingPins struct {
	Stated  wire.Pins
	Entries []Entry // the stated source snapshots; none for a replica
}

// SourcePins returns the owner's pins on the snapshots of the share of t, and on those that they are parts of. With
// guarded, it also asks for a temporary pin where the guard has set one.
func (p *Pool) SourcePins(ctx context.Context, t state.Task, guarded bool) (TravellingPins, error) {
	r, err := p.read()
	if err != nil {
		return TravellingPins{}, err
	}
	found := TravellingPins{Stated: wire.Pins{Pool: p.disk.UUID, Complete: true}}
	hasWork := false
	for _, stored := range r.stored {
		found.Stated.Complete = found.Stated.Complete && stored.err == nil
	}
	for _, list := range r.pins {
		hasWork = hasWork || guarded || slices.ContainsFunc(list, model.Pin.Travels)
	}
	if !hasWork {
		return found, nil
	}
	source, err := p.readSource(ctx)
	if err != nil {
		return TravellingPins{}, err
	}
	all := source.sourceEntries(source.all)
	wanted := pinsWithParts(all, source.protected.nesting)
	for _, e := range slices.Backward(all) {
		pin, isPinned := wanted[e.Local]
		if !isPinned && guarded && source.protected.setHasPin(e.Local, model.PinGuard) {
			pin = model.Pin{Note: "pinned during the failover", Until: r.clock.Now.Add(PinGrace)}
			isPinned = true
		}
		isOfShare := e.Share == t.ShareUUID || e.Lineage == shares.Lineage(t) || e.Source.HeldBy(t.Name)
		if isPinned && isOfShare {
			found.add(e.Origin, pin, r.clock.Now)
			found.Entries = append(found.Entries, e)
		}
	}
	return found, nil
}

// pinsWithParts returns the longest pin that travels with each snapshot, by its local UUID.
func pinsWithParts(all []Entry, nesting relations) map[btrfs.UUID]model.Pin {
	wanted := map[btrfs.UUID]model.Pin{}
	for _, e := range all {
		pin, _ := e.Pin(model.PinManual)
		if !pin.Travels() {
			continue
		}
		covered := append(slices.Clone(nesting.together[e.Local]), e.Local)
		for _, part := range partsAmong(all, e) {
			covered = append(covered, part.Local)
		}
		for _, snapshot := range covered {
			if other, isPinned := wanted[snapshot]; !isPinned || other.EndsBefore(pin) {
				wanted[snapshot] = pin
			}
		}
	}
	return wanted
}

// RelayedPins returns the pins that the source of a replica has set, for a relay to pass on.
func (p *Pool) RelayedPins(entries []Entry) TravellingPins {
	found := TravellingPins{Stated: wire.Pins{Pool: p.disk.UUID, Complete: true}}
	now := p.catalog.Clock().Now
	for _, e := range slices.Backward(entries) {
		found.Stated.Complete = found.Stated.Complete && e.recordErr == nil
		if pin, isPinned := e.Pin(model.PinSource); isPinned {
			found.add(e.Origin, pin, now)
		}
	}
	return found
}

// add states a pin.
func (t *TravellingPins) add(origin btrfs.UUID, pin model.Pin, now time.Time) {
	t.Stated.List = append(t.Stated.List, StatePin(origin, pin, now))
}

// StatePin returns the statement that asks a place for a pin.
func StatePin(origin btrfs.UUID, pin model.Pin, now time.Time) wire.Pin {
	stated := wire.Pin{Snapshot: origin, Note: pin.Note}
	if !pin.Until.IsZero() {
		left := pin.Until.Sub(now)
		if left <= 0 { // it is in force because the clock has jumped
			left = PinGrace
		}
		stated.Seconds = uint32((left + time.Second - 1) / time.Second)
	}
	return stated
}

// FollowPins makes the pins on the snapshots of a replica, oldest first, follow those that its source has stated.
func (p *Pool) FollowPins(snapshots []receive.Received, stated wire.Pins) error {
	r, err := p.read()
	if err != nil {
		return err
	}
	wanted := map[btrfs.UUID]*wire.Pin{}
	for i, pin := range stated.List {
		wanted[pin.Snapshot] = &stated.List[i]
	}
	for _, got := range slices.Backward(snapshots) {
		present, _ := model.Snapshot{Pins: r.pins[got.UUID]}.Pin(model.PinSource)
		next := followPin(present, wanted[got.Snapshot], stated, r.clock.Now)
		delete(wanted, got.Snapshot) // an earlier copy has been replaced by this repaired one
		if next == present {
			continue
		}
		if err := p.AddPin(got.UUID, next); err != nil {
			return err
		}
	}
	return nil
}

// followPin returns the pin that replaces present, which is zero if there is none. wanted is nil if the source has not
// stated one.
func followPin(present model.Pin, wanted *wire.Pin, stated wire.Pins, now time.Time) model.Pin {
	isPinned := present.Kind == model.PinSource
	next := present
	next.CreatedAt = now
	next.Until = now
	switch {
	case wanted != nil:
		words := strings.FieldsFunc(wanted.Note, func(c rune) bool { return !unicode.IsPrint(c) }) // terminals show the note
		next = model.Pin{Kind: model.PinSource, Note: strings.Join(words, " "), CreatedAt: now, Pool: stated.Pool}
		if wanted.Seconds > 0 {
			next.Until = now.Add(time.Duration(wanted.Seconds) * time.Second)
		}
	case !isPinned, !stated.Complete, stated.Pool != present.Pool: // a new disk lacks the pins of the one that it replaces
		return present
	}
	if !isPinned {
		return next
	}
	if next.EndsBefore(present) {
		if earliest := now.Add(PinGrace); next.Until.Before(earliest) {
			next.Until = earliest
		}
		if present.EndsBefore(next) {
			next.Until = present.Until
		}
	}
	if next.Until.Sub(present.Until).Abs() < PinTolerance {
		next.CreatedAt = present.CreatedAt
		next.Until = present.Until
	}
	return next
}

// UnpinFollowedParts removes the pins that the source has set on the parts of a received snapshot, at any depth. Any one of
// them would keep the whole state. A part keeps its pin while another snapshot with such a pin lists it.
func (p *Pool) UnpinFollowedParts(ctx context.Context, source string, outer btrfs.UUID) error {
	r, err := p.read()
	if err != nil {
		return err
	}
	nesting, err := r.replicaNesting(ctx, source)
	if err != nil {
		return err
	}
	released := map[btrfs.UUID]bool{outer: true}
	keepsPin := func(snapshot btrfs.UUID) bool {
		return !released[snapshot] && protections{pins: r.pins}.hasPin(snapshot, model.PinSource)
	}
	for pending := []btrfs.UUID{outer}; len(pending) > 0; pending = pending[1:] {
		for part := range r.pins {
			enclosing := nesting.partOf[part]
			if !keepsPin(part) || !slices.Contains(enclosing, pending[0]) || slices.ContainsFunc(enclosing, keepsPin) {
				continue
			}
			if err := p.RemovePin(part, model.PinSource); err != nil {
				return err
			}
			released[part] = true
			pending = append(pending, part)
		}
	}
	return nil
}
