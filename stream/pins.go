package stream

import (
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/stream/wire"
)

// An offer has room for wire.MaxPins. The target asks for each further page, so one that knows no pages never gets any.

// splitPins returns the first page of some pins, and the rest.
func splitPins(all wire.Pins) (page, rest wire.Pins) {
	n := min(len(all.List), wire.MaxPins)
	page = all
	page.List = all.List[:n]
	page.More = n < len(all.List)
	rest = all
	rest.List = all.List[n:]
	return page, rest
}

// sendPins answers a request for the next page. Only the listen goroutine calls it.
func (o *Outbound) sendPins() {
	if len(o.pins.List) == 0 {
		o.broken(fmt.Errorf("no more pins: %w", wire.ErrBadStream))
		return
	}
	page, rest := splitPins(o.pins)
	o.pins = rest
	if err := o.wire.send(page); err != nil {
		o.failAfterGrace(err)
	}
}

// Pins reads all pages of the source's pins, and returns them as one. It keeps one pin for each snapshot that isWanted accepts,
// so that a source cannot fill the memory. Call it at most once, and before Have.
func (in *Inbound) Pins(ctx context.Context, isWanted func(wire.Pin) bool) (wire.Pins, error) {
	defer in.during(ctx)()
	all := wire.Pins{Pool: in.offer.Pins.Pool, Complete: in.offer.Pins.Complete}
	isKept := map[btrfs.UUID]bool{}
	for page := in.offer.Pins; ; {
		for _, pin := range page.List {
			if isWanted(pin) && !isKept[pin.Snapshot] {
				isKept[pin.Snapshot] = true
				all.List = append(all.List, pin)
			}
		}
		if !page.More {
			return all, nil
		}
		if err := in.send(ctx, wire.MorePins{}); err != nil {
			return wire.Pins{}, fmt.Errorf("ask for pins: %w", err)
		}
		select {
		case page = <-in.pins:
		case <-in.ctx.Done():
			return wire.Pins{}, fmt.Errorf("wait for pins: %w", in.cause())
		}
	}
}

// receivePins hands a page to Pins.
func (in *Inbound) receivePins(f wire.Frame) error {
	page, err := wire.Parse[wire.Pins](f)
	if err != nil {
		return err
	}
	select {
	case in.pins <- page:
		return nil
	default:
		return fmt.Errorf("pins that were not asked for: %w", wire.ErrBadStream)
	}
}
