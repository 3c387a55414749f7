package catalog

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

// pins holds the pins of a pool by the local UUID of their snapshot.
type pins map[btrfs.UUID][]model.Pin

// incidentSpread is the longest time between the guard pins that belong to one alarm. They differ only if
// a crash interrupted the guard.
const incidentSpread = time.Hour

// pinsInForce removes the expired pins from all, and returns it. The pins that the guard set together with an
// alarm last as long as the alarm.
func pinsInForce(all pins, clock model.Clock) pins {
	var alarms []time.Time
	for _, list := range all {
		for _, pin := range list {
			if pin.Alarm {
				alarms = append(alarms, pin.CreatedAt)
			}
		}
	}
	for snapshot, list := range all {
		all[snapshot] = slices.DeleteFunc(list, func(pin model.Pin) bool {
			isSameIncident := func(raised time.Time) bool { return raised.Sub(pin.CreatedAt).Abs() <= incidentSpread }
			awaitsOwner := pin.Kind == model.PinGuard && slices.ContainsFunc(alarms, isSameIncident)
			return !awaitsOwner && pin.HasExpired(clock)
		})
	}
	return all
}

// withPin adds a pin to a list and replaces any of the same kind.
func withPin(list []model.Pin, pin model.Pin) []model.Pin {
	return append(withoutKind(list, pin.Kind), pin)
}

func withoutKind(list []model.Pin, kind model.PinKind) []model.Pin {
	return slices.DeleteFunc(list, func(pin model.Pin) bool { return pin.Kind == kind })
}

// AddPin durably pins a snapshot, given its local UUID, and replaces any pin of the same kind. It fails
// if the snapshot is gone.
func (p *Pool) AddPin(snapshot btrfs.UUID, pin model.Pin) error {
	defer p.catalog.InUse.Acquire(snapshot)()
	if _, err := p.disk.Subvolume(snapshot); err != nil {
		return fmt.Errorf("pin snapshot: %w", err)
	}
	return p.changePins(snapshot, func(list []model.Pin) []model.Pin { return withPin(list, pin) })
}

// RemovePin removes the pin of one kind from a snapshot.
func (p *Pool) RemovePin(snapshot btrfs.UUID, kind model.PinKind) error {
	return p.changePins(snapshot, func(list []model.Pin) []model.Pin { return withoutKind(list, kind) })
}

// Unpin removes all pins from a snapshot. Like every change of a pin, it needs no data space.
func (p *Pool) Unpin(snapshot btrfs.UUID) error {
	return p.changePins(snapshot, func([]model.Pin) []model.Pin { return nil })
}

// UnpinSavedParts removes the pins that saved the parts of a source snapshot, at any depth, together with it. Any one
// of them would keep the whole state. A pin that was set after that of outer stays.
func (p *Pool) UnpinSavedParts(ctx context.Context, outer Entry) error {
	outerPin, isPinned := outer.Pin(model.PinManual)
	if !isPinned || len(outer.Provenance.PartOrigins()) == 0 {
		return nil
	}
	parts, err := p.PartsOf(ctx, outer.Source)
	if err != nil {
		return err
	}
	for _, part := range parts {
		pin, _ := part.Pin(model.PinManual)
		if !pin.SavesState() || pin.CreatedAt.After(outerPin.CreatedAt) {
			continue
		}
		if err := p.RemovePin(part.Local, model.PinManual); err != nil {
			return err
		}
	}
	return nil
}

// PartsOf returns the source snapshots that another one lists as its parts, at any depth.
func (p *Pool) PartsOf(ctx context.Context, outer btrfs.Snapshot) ([]Entry, error) {
	all, err := p.SourceSnapshots(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the parts of %s: %w", outer.Name, err)
	}
	i := slices.IndexFunc(all, func(e Entry) bool { return e.Local == outer.UUID })
	if i < 0 {
		return nil, nil
	}
	return partsAmong(all, all[i]), nil
}

// partsAmong returns those of the entries that outer lists as its parts, at any depth.
func partsAmong(entries []Entry, outer Entry) (parts []Entry) {
	unvisited := map[btrfs.UUID]Entry{}
	for _, e := range entries {
		unvisited[e.Origin] = e
	}
	for pending := outer.Provenance.PartOrigins(); len(pending) > 0; pending = pending[1:] {
		if part, found := unvisited[pending[0]]; found {
			delete(unvisited, part.Origin)
			parts = append(parts, part)
			pending = append(pending, part.Provenance.PartOrigins()...)
		}
	}
	return parts
}

func (p *Pool) changePins(snapshot btrfs.UUID, change func([]model.Pin) []model.Pin) error {
	clock := p.catalog.Clock()
	defer p.takeTurn()()
	stored, err := p.loadRecords()
	if err != nil {
		return err
	}
	all, err := p.storedPins(stored)
	if err != nil {
		return err
	}
	all = pinsInForce(all, clock)
	all[snapshot] = change(all[snapshot])
	for pinned, list := range all { // this also drops the expired ones
		r := stored.of(pinned)
		isRepaired := pinned == snapshot && r.err != nil
		if slices.Equal(r.Pins, list) && !isRepaired {
			continue
		}
		r.Pins = list
		if err := p.putRecord(pinned.String(), r, true); err != nil {
			return err
		}
	}
	return p.pinsRecorded()
}
