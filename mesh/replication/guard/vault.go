package guard

import (
	"slices"
	"time"

	"btrmesh/btrfs/snapshot/model"
)

// A vault cannot sample its files, so it takes the evidence from its source. That becomes part of its own alarm, which outlasts
// the source's disk and travels in the manifest.

// testimony is the source's finding about the changes that a vault has just received. The zero value means no attack.
type testimony struct {
	needsAlarm bool  // the source may no longer have the start of the attack, but the baselines of the vault reach further back
	scrambled  int64 // zero if the attack has been undone
}

// followSource returns the testimony about the snapshot of c. It also ends the alarms whose folders the source has seen return.
func (r review) followSource(c comparison) (told testimony, _ error) {
	if !model.IsVault(r.pool.Name) || r.rules.Off {
		return testimony{}, nil
	}
	previous := c.earlier[len(c.earlier)-1].Point()
	attacks := r.Inventory.AttacksOn(c.snap.Share)
	for _, a := range attacks {
		if !c.snap.Point().Reaches(a.SeenAt) || previous.Reaches(a.SeenAt) {
			continue
		}
		told.needsAlarm = told.needsAlarm || !a.IsSudden() || !a.IsUndone(attacks)
		if !a.IsUndone(attacks) {
			told.scrambled = max(told.scrambled, a.Scrambled)
		}
	}
	for _, pin := range c.pinsWhere(func(pin newPin) bool { return pin.Alarm && pin.Scrambled > 0 && !pin.Returned }) {
		own := model.Alarm{PinnedAt: c.entry(pin.Snapshot).Point(), SeenAt: pin.SeenAt}
		pin.Returned = slices.ContainsFunc(attacks, func(a model.Alarm) bool {
			explainsAlarm := model.IsNearlyAll(a.Lost, pin.Lost) || !r.rules.Threshold.IsReached(pin.Lost, pin.Files)
			return a.Returned && a.Overlaps(own) && explainsAlarm
		})
		if !pin.Returned {
			continue
		}
		if err := c.store(verdict{updated: []newPin{pin}}); err != nil {
			return testimony{}, err
		}
	}
	return told, nil
}

// addTo returns v with an alarm that has the evidence.
func (t testimony) addTo(v verdict, baselines []baseline, now time.Time) verdict {
	if !slices.ContainsFunc(v.pins, newPin.isAlarm) {
		v = verdict{pins: alarmPins(baselines, now), isAttack: true}
	}
	v.pins[slices.IndexFunc(v.pins, newPin.isAlarm)].Scrambled = t.scrambled
	return v
}
