package guard

import (
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
)

// comparison judges one new snapshot. A source and a place differ only in how they obtain its baselines.
type comparison struct {
	Deps
	pool    *pools.Pool
	rules   rules
	earlier []catalog.Entry // oldest first; store keeps their pins current
	snap    catalog.Entry
	step    btrfs.Changes // since the last of earlier

	request func(before btrfs.UUID) btrfs.LossRequest // compares an earlier snapshot with snap
}

// verdict is the result of a comparison. The zero value stands for an ordinary change.
type verdict struct {
	pins     []newPin
	updated  []newPin // earlier pins whose change has continued, or has been undone
	isAttack bool     // there is evidence
}

func (v verdict) isMassChange() bool { return len(v.pins) > 0 || len(v.updated) > 0 }

// judge decides about the change since some baselines, which are ordered oldest first and end with the previous snapshot.
func (c comparison) judge(ctx context.Context, baselines []baseline, seen sample) (verdict, error) {
	if c.rules.Off || len(baselines) == 0 {
		return verdict{}, nil
	}
	v := verdict{pins: decide(c.rules, baselines, seen, c.Now()), isAttack: seen.isEvidence}
	if !seen.isEvidence {
		v, err := c.noticeFolderReturn(ctx, v, baselines[len(baselines)-1])
		if err != nil || len(v.updated) > 0 {
			return v, err
		}
		return c.noticeRestore(ctx, v)
	}
	attack, isOpen := c.openAttack()
	if !isOpen {
		return v, nil
	}
	since, err := c.pool.CountLosses(ctx, c.request(attack.Snapshot))
	if err != nil {
		return verdict{}, err
	}
	attack.Lost = max(attack.Lost, since.Lost)
	attack.Traces = seen.widen(attack.Traces)
	v.updated = []newPin{attack}
	if !c.rules.isUnusual(baselines) { // each run during an attack finds evidence
		v.pins = nil
	}
	return v, nil
}

// openAttack returns the first alarm with evidence that is recent, and that no rollback has followed.
func (c comparison) openAttack() (_ newPin, found bool) {
	for _, e := range c.earlier {
		pin, _ := e.Pin(model.PinGuard)
		isRecent := c.Now().Sub(pin.CreatedAt).Abs() <= model.IncidentGap
		isSameState := e.Share == c.snap.Share && e.Provenance.Rollback == c.snap.Provenance.Rollback
		if pin.Alarm && pin.Scrambled > 0 && isRecent && isSameState && !pin.Returned {
			return newPin{e.Local, pin}, true
		}
	}
	return newPin{}, false
}

// store writes the pins of a verdict, and then removes those that they displace. After a crash it can be repeated.
func (c comparison) store(v verdict) error {
	if !v.isMassChange() {
		return nil
	}
	defer c.Inventory.Expire() // so that the command that caused this run can mention the alarm
	for _, pin := range v.updated {
		if err := c.put(pin.Snapshot, pin.Pin); err != nil {
			return err
		}
	}
	isBeyondLimit := len(c.pinsWhere(newPin.isAlarm)) >= model.MaxAlarms
	for _, pin := range v.pins {
		existing, exists := c.entry(pin.Snapshot).Pin(model.PinGuard)
		isCompanion := len(v.pins) > 1 && !pin.Alarm
		if (exists && !existing.Routine) || (isCompanion && isBeyondLimit) {
			continue
		}
		if err := c.put(pin.Snapshot, pin.seenIn(c.snap.Snapshot)); err != nil {
			return err
		}
	}
	routines := c.pinsWhere(func(pin newPin) bool { return pin.Routine })
	for _, pin := range append(displaced(c.pinsWhere(newPin.isAlarm)), routines[:max(len(routines)-1, 0)]...) {
		if err := c.Catalog.In(c.pool).RemovePin(pin.Snapshot, model.PinGuard); err != nil {
			return err
		}
		c.entry(pin.Snapshot).Pins = withoutGuardPin(c.entry(pin.Snapshot).Pins)
	}
	return nil
}

func (c comparison) put(snapshot btrfs.UUID, pin model.Pin) error {
	if err := c.Catalog.In(c.pool).AddPin(snapshot, pin); err != nil {
		return err
	}
	e := c.entry(snapshot)
	e.Pins = append(withoutGuardPin(e.Pins), pin)
	return nil
}

func withoutGuardPin(pins []model.Pin) []model.Pin {
	return slices.DeleteFunc(slices.Clone(pins), func(pin model.Pin) bool { return pin.Kind == model.PinGuard })
}

// entry returns one of c.earlier.
func (c comparison) entry(snapshot btrfs.UUID) *catalog.Entry {
	return &c.earlier[slices.IndexFunc(c.earlier, func(e catalog.Entry) bool { return e.Local == snapshot })]
}

// pinsWhere returns some of the guard's pins, oldest first.
func (c comparison) pinsWhere(selects func(newPin) bool) (pins []newPin) {
	for _, e := range c.earlier {
		if pin, isPinned := e.Pin(model.PinGuard); isPinned && selects(newPin{e.Local, pin}) {
			pins = append(pins, newPin{e.Local, pin})
		}
	}
	return pins
}
