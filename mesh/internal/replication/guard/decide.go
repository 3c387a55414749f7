package guard

import (
	"cmp"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/support/seq"
)

const (
	// A new baseline starts every baselineInterval. Each lasts that much longer than a day, so that any 24
	// hours lie within the life of one.
	baselineInterval = 6 * time.Hour
	baselineLife     = 24*time.Hour + baselineInterval
	maxEarlyStarts   = 8 // with this many baselines, no further one starts early
)

// newPin is a pin to add.
type newPin struct {
	Snapshot btrfs.UUID // local UUID
	model.Pin
}

// seenIn returns the pin to store if snap has called for p.
func (p newPin) seenIn(snap model.Snapshot) model.Pin {
	if p.Alarm {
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

// decide returns the pins to add after a change. baselines are ordered oldest first and end with the
// previous snapshot. alarms counts the unacknowledged alarms of the replica.
func decide(t model.Threshold, baselines []baseline, alarms int, now time.Time) []newPin {
	tripped := seq.Filter(baselines, func(b baseline) bool { return t.IsReached(b.lost, b.files) })
	switch {
	case len(tripped) > 0 && alarms < model.MaxAlarms:
		return alarmPins(tripped, now)
	case len(tripped) == 0 && needsBaseline(baselines, now):
		watch := model.Pin{Kind: model.PinBaseline, CreatedAt: now, Until: now.Add(baselineLife)}
		return []newPin{{Snapshot: baselines[len(baselines)-1].snapshot, Pin: watch}}
	}
	return nil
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
		pins = append(pins, newPin{Snapshot: b.snapshot, Pin: model.Pin{
			Kind: model.PinGuard, CreatedAt: now, Until: now.Add(model.GuardPinDuration), Lost: b.lost, Files: b.files,
			Alarm: b.snapshot == best.snapshot,
		}})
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
