package guard

import (
	"cmp"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/scramble"
	"btrmesh/internal/seq"
)

const (
	// A new baseline starts every baselineInterval. Each lasts that much longer than a day, so that any 24
	// hours lie within the life of one.
	baselineInterval = 6 * time.Hour
	baselineLife     = 24*time.Hour + baselineInterval
	maxEarlyStarts   = 8 // with this many baselines, no further one starts early
)

// newPin is a pin with its snapshot.
type newPin struct {
	Snapshot btrfs.UUID // local UUID
	model.Pin
}

func (p newPin) isAlarm() bool { return p.Alarm }

// seenIn returns the pin to store if snap has called for p.
func (p newPin) seenIn(snap model.Snapshot) model.Pin {
	if p.Alarm || p.Routine {
		p.SeenAt = snap.Point()
	}
	return p.Pin
}

// baseline is an earlier snapshot with which new ones are compared.
type baseline struct {
	snapshot btrfs.UUID // local UUID
	since    time.Time  // when its watch began; zero if it is only the previous snapshot
	files    int64
	lost     int64 // files deleted or rewritten since; an upper bound while below the threshold
	damage   model.Damage
	grown    *baseline // the newest later snapshot that has lost none of its files, if that is known

	sampled *scramble.Finding // of the lost files, if the count has already taken it
}

// latest returns the newest state that has all files of b.
func (b baseline) latest() baseline { return *cmp.Or(b.grown, &b) }

func (b baseline) isIntact() bool { return b.damage.Condition() == model.Intact }

// trips reports whether the loss since b is a mass change.
func (b baseline) trips(s model.GuardSetting) bool {
	return s.Threshold.IsReached(b.lost, b.files) && (b.since.IsZero() || !s.Rotating)
}

// certainLoss leaves out the damaged files of b, which may differ from the share without having changed in it.
func (b baseline) certainLoss() int64 { return b.lost - int64(len(b.damage.Files)) }

// rules are the terms on which the guard judges one history.
type rules struct {
	model.GuardSetting // in force
	routine            model.Routine
}

// decide returns the pins to add after a change, or none if it is an ordinary one. baselines are ordered oldest first and end
// with the previous snapshot.
func decide(r rules, baselines []baseline, seen sample, now time.Time) []newPin {
	tripped := seq.Filter(baselines, func(b baseline) bool { return b.trips(r.GuardSetting) })
	isUnusual := r.isUnusual(baselines)
	switch {
	case seen.isEvidence && isUnusual:
		return seen.describe(attackPins(baselines, seen.since, tripped, now))
	case seen.isEvidence:
		return seen.describe(attackPins(baselines, seen.since, nil, now))
	case isUnusual:
		return seen.describe(alarmPins(tripped, now))
	case len(tripped) > 0:
		return []newPin{routinePin(tripped, now)}
	}
	return nil
}

// attackPins raises the alarm on start, the last baseline before files became unreadable. Losses before that are probably work.
// As in alarmPins, it also pins the oldest and the newest of tripped.
func attackPins(baselines []baseline, start baseline, tripped []baseline, now time.Time) (pins []newPin) {
	for _, b := range baselines {
		isStart := b.snapshot == start.snapshot
		isEdge := len(tripped) > 0 && (b.snapshot == tripped[0].snapshot || b.snapshot == tripped[len(tripped)-1].snapshot)
		if isStart || isEdge {
			pins = append(pins, guardPin(b.latest(), b.latest().snapshot == start.latest().snapshot, now))
		}
	}
	return slices.CompactFunc(pins, func(a, b newPin) bool { return a.Snapshot == b.Snapshot })
}

func guardPin(b baseline, isAlarm bool, now time.Time) newPin {
	return newPin{
		Snapshot: b.snapshot,
		Kind:     model.PinGuard, CreatedAt: now, Until: now.Add(model.GuardPinDuration), Lost: b.lost, Files: b.files, Alarm: isAlarm,
	}
}

// isUnusual reports whether the number of lost files alone calls for an alarm.
func (r rules) isUnusual(baselines []baseline) bool {
	return slices.ContainsFunc(baselines, func(b baseline) bool { return b.trips(r.GuardSetting) && !r.routine.Covers(b.lost) })
}

// routinePin keeps the snapshot that an alarm would have named.
func routinePin(tripped []baseline, now time.Time) newPin {
	pins := alarmPins(tripped, now)
	pin := pins[slices.IndexFunc(pins, newPin.isAlarm)]
	pin.Alarm = false
	pin.Routine = true
	pin.Until = now.Add(model.RoutinePinDuration)
	return pin
}

// watchPins returns the pin that makes the previous snapshot a baseline, if one is due.
func watchPins(baselines []baseline, now time.Time) []newPin {
	if !needsBaseline(baselines, now) {
		return nil
	}
	watch := model.Pin{Kind: model.PinBaseline, CreatedAt: now, Until: now.Add(baselineLife)}
	return []newPin{{Snapshot: baselines[len(baselines)-1].snapshot, Pin: watch}}
}

// displaced returns the alarms that give way to the last of open, which is ordered oldest first. The first MaxAlarms stay. So
// does a later one that is the first of those with evidence, or that loses a further quarter of its files. A repetition of an
// attack therefore displaces only earlier repetitions.
func displaced(open []newPin) (ended []newPin) {
	const quarters = 4
	worst, hasEvidence := int64(-1), false
	for i := model.MaxAlarms; i < len(open)-1; i++ {
		loss := quarters * min(open[i].Lost, open[i].Files) / max(open[i].Files, 1)
		isFirstEvidence := open[i].Scrambled > 0 && !hasEvidence
		if loss <= worst && !isFirstEvidence {
			ended = append(ended, open[i])
		}
		worst = max(worst, loss)
		hasEvidence = hasEvidence || isFirstEvidence
	}
	return ended
}

// alarmPins raises the alarm on the newest baseline that precedes nearly all of the loss, or on the
// last snapshot that only added files to it. It also pins the oldest, in case the small loss in
// between was the start of the attack, and the newest, which has the latest work.
func alarmPins(tripped []baseline, now time.Time) []newPin {
	var best baseline
	var most int64
	for _, b := range tripped {
		b = b.latest()
		most = max(most, b.certainLoss())
		if model.IsNearlyAll(b.lost, most) {
			best = b
		}
	}
	var pins []newPin
	for _, b := range []baseline{tripped[0].latest(), best, tripped[len(tripped)-1].latest()} {
		pins = append(pins, guardPin(b, b.snapshot == best.snapshot, now))
	}
	return slices.CompactFunc(pins, func(a, b newPin) bool { return a.Snapshot == b.Snapshot })
}

// needsBaseline reports whether to start watching the previous snapshot. Growth by a tenth starts a
// baseline early, because the older ones cannot notice the loss of files that they lack. So does the
// first intact snapshot after a damaged baseline, to which no rollback could return.
func needsBaseline(baselines []baseline, now time.Time) bool {
	watched, previous := baselines[:len(baselines)-1], baselines[len(baselines)-1]
	if previous.files < model.MinLostFiles || !previous.since.IsZero() {
		return false
	}
	if len(watched) == 0 {
		return true
	}
	last := watched[len(watched)-1]
	grown := previous.files-last.files >= max(last.files/10, model.MinLostFiles)
	repaired := !last.isIntact() && previous.isIntact()
	return now.Sub(last.since).Abs() >= baselineInterval || ((grown || repaired) && len(watched) < maxEarlyStarts)
}
