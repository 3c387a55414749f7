package backfill

import (
	"cmp"
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
	"btrmesh/stream/wire"
)

// The new holder stores each pin as one that the pool of the old holder has stated. The runs of the source take over those
// that it states too, and cannot remove the others.

// listedPins is the part of an item of places.Snapshots that has its pins. Release 1.3.0 sends them too.
type listedPins struct {
	Origin btrfs.UUID `json:"uuid"`
	Copies []struct {
		Pins []model.Pin `json:"pins"`
	} `json:"copies"`
}

// readPins returns the longest pin that an owner or the guard has set on each snapshot of a copy.
func (c *copying) readPins(ctx context.Context, of inventory.Copy) (map[btrfs.UUID]model.Pin, error) {
	if of.ID.Holder == c.Holders.Me {
		return c.readLocalPins(ctx, of)
	}
	which := places.Selector{Pool: of.PoolName, Key: string(of.ID.Key)}
	listing, err := places.Read[listedPins](ctx, c.Contact, of.ID.Holder, places.Request{Section: places.Snapshots, Replica: which})
	if err != nil {
		return nil, c.explain(of, err)
	}
	if len(listing.Gaps) > 0 {
		return nil, fmt.Errorf("list the pins on %s: %s", listing.Gaps[0].Appliance, listing.Gaps[0].Reason)
	}
	pins := map[btrfs.UUID]model.Pin{}
	for _, s := range listing.Items {
		for _, held := range s.Copies {
			for _, pin := range held.Pins {
				addPin(pins, s.Origin, pin)
			}
		}
	}
	return pins, nil
}

func (c *copying) readLocalPins(ctx context.Context, of inventory.Copy) (map[btrfs.UUID]model.Pin, error) {
	listed, err := c.list(ctx, of)
	if err != nil {
		return nil, err
	}
	pins := map[btrfs.UUID]model.Pin{}
	for _, s := range listed {
		for _, pin := range s.Pins {
			addPin(pins, s.Origin, pin)
		}
	}
	return pins, nil
}

// addPin ignores the pins that only serve the work of their holder.
func addPin(pins map[btrfs.UUID]model.Pin, origin btrfs.UUID, pin model.Pin) {
	switch {
	case pin.Kind == model.PinGuard && pin.Alarm: // it does not expire
		pin = model.Pin{Kind: pin.Kind, Note: cmp.Or(pin.Note, guardNote)}
	case pin.Kind == model.PinGuard:
		pin.Note = cmp.Or(pin.Note, guardNote)
	case !pin.IsOwners():
		return
	}
	other, isPinned := pins[origin]
	if isPinned && pin.EndsBefore(other) {
		pin, other = other, pin
	}
	if other.IsOwners() && !pin.IsOwners() { // the owner's words say more
		pin.Note = other.Note
	}
	pins[origin] = pin
}

const guardNote = "before a mass change"

// missingPins returns the statements of the pins that the new copy lacks.
func (c *copying) missingPins(ctx context.Context) (missing []wire.Pin, _ error) {
	if len(c.pins) == 0 {
		return nil, nil
	}
	present, err := c.readPins(ctx, c.To)
	if err != nil {
		return nil, err
	}
	for origin, pin := range c.pins {
		if other, isPinned := present[origin]; !isPinned || pinOutlasts(pin, other) {
			missing = append(missing, c.stated(origin))
		}
	}
	return missing, nil
}

// copyPins states the pins of the snapshots that the new copy already has.
func (c *copying) copyPins(ctx context.Context) error {
	missing, err := c.missingPins(ctx)
	if err != nil || len(missing) == 0 {
		return err
	}
	offer := c.offer()
	offer.Pins.List = missing
	have, err := c.ask(ctx, offer)
	if err == nil && !have.Inserts {
		return ErrOldRelease
	}
	return err
}

// pinOutlasts disregards the delay with which two holders have got the same pin.
func pinOutlasts(pin, other model.Pin) bool {
	if !other.Until.IsZero() {
		other.Until = other.Until.Add(catalog.PinTolerance)
	}
	return other.EndsBefore(pin)
}

func (c *copying) isPinned(origin btrfs.UUID) bool { return c.pins[origin].Kind != "" }

func (c *copying) stated(origin btrfs.UUID) wire.Pin {
	return catalog.StatePin(origin, c.pins[origin], c.Now())
}
