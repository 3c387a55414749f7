package guard

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/scramble"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/state"
)

// An attack is over only when all its damage is gone. The source sees to that, because it has all parts of a share from the same time.

// withLastCheck sets CheckedAt in the alarm among some pins.
func (c comparison) withLastCheck(pins []newPin) ([]newPin, error) {
	i := slices.IndexFunc(pins, newPin.isAlarm)
	if i < 0 {
		return pins, nil
	}
	tasks, err := state.Read(c.Inventory.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	pins[i].CheckedAt = c.earlier[len(c.earlier)-1].Taken
	for _, t := range tasks {
		checked := c.Inventory.Fresh.Task(t)
		if t.ShareUUID == c.snap.Share && checked.After(pins[i].CheckedAt) && checked.Before(c.snap.Taken) {
			pins[i].CheckedAt = checked
		}
	}
	return pins, nil
}

// alarmParts raises an alarm for each part of an attacked snapshot that has too few unreadable files for an alarm of its own.
func (c comparison) alarmParts(ctx context.Context) error {
	all, err := c.Catalog.In(c.pool).SourceSnapshots(ctx)
	if err != nil {
		return err
	}
	held := nesting.NewHoldings()
	for _, e := range all {
		held.Add(e.Snapshot)
	}
	for _, part := range held.Resolve(c.snap.Snapshot).Parts {
		if part.State != nesting.Found {
			continue
		}
		history, err := c.Catalog.In(c.pool).TakenOf(ctx, part.Share)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(history, func(e catalog.Entry) bool { return e.Origin == part.Snapshot.Origin })
		if i < 1 {
			continue
		}
		if err := c.alarmPart(ctx, history[i-1], history[i]); err != nil {
			return fmt.Errorf("part %s: %w", part.Path, err)
		}
	}
	return nil
}

func (c comparison) alarmPart(ctx context.Context, previous, snap catalog.Entry) error {
	setting := sourceSetting(c.Inventory.Current(), c.Inventory.Me, snap.Share)
	if setting.Off || previous.Review == nil || hasGuardPin(previous) || isOfRollback(previous.Snapshot, snap.Snapshot) {
		return nil
	}
	losses, err := c.pool.CountLosses(ctx, btrfs.LossRequest{
		Before: previous.Local, After: snap.Local, SampleBytes: scramble.MaxBytes,
		Ignored: c.filtersOf(snap.Share),
	})
	if err != nil {
		return err
	}
	b := baseline{snapshot: previous.Local, files: previous.Review.Files, lost: losses.Lost}
	hasOwnAlarm := losses.Sample.Scrambled >= scramble.Enough || b.trips(setting)
	if losses.Sample.Scrambled == 0 || hasOwnAlarm {
		return nil
	}
	pins := sample{Finding: losses.Sample, since: b, isEvidence: true}.describe([]newPin{guardPin(b, true, c.Now())})
	defer c.Inventory.Expire()
	return c.Catalog.In(c.pool).AddPin(previous.Local, pins[0].seenIn(snap.Snapshot))
}

// reopened returns the acknowledged alarms with evidence whose attack an undo or a rollback has just brought back.
func (c comparison) reopened() (pins []newPin) {
	for _, pin := range c.pinsWhere(func(pin newPin) bool { return !pin.Alarm && pin.Scrambled > 0 }) {
		pin.Alarm = true
		if isReversed(pin, c.earlier) && !isReversed(pin, append(slices.Clip(c.earlier), c.snap)) {
			pin.SeenAt = c.snap.Point() // no acknowledgement reaches it
			pin.CreatedAt = c.Now()
			pin.Until = c.Now().Add(model.GuardPinDuration)
			pins = append(pins, pin)
		}
	}
	return pins
}

// isReversed reports whether a history would show an alarm as rolled back.
func isReversed(alarm newPin, entries []catalog.Entry) bool {
	history := make([]model.Snapshot, len(entries))
	for i, e := range entries {
		history[i] = e.Snapshot
		history[i].Pins = nil
		if e.Local == alarm.Snapshot {
			history[i].Pins = []model.Pin{alarm.Pin}
		}
	}
	return slices.ContainsFunc(model.Alarms(history), func(a model.Alarm) bool { return a.Reversed })
}
