package guard

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

var standard = rules{Threshold: model.DefaultThreshold}

func TestDecide_BaselinesCoverEveryDay(t *testing.T) {
	var watched []baseline
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for range 1000 {
		now = now.Add(17 * time.Minute)
		watched = slices.DeleteFunc(watched, func(b baseline) bool { return now.Sub(b.since) > baselineLife })
		for _, pin := range watchPins(append(watched, baseline{files: 100}), now) {
			watched = append(watched, baseline{since: pin.CreatedAt, files: 100})
		}
		if left := baselineLife - now.Sub(watched[len(watched)-1].since); left < 24*time.Hour || len(watched) > 6 {
			t.Fatalf("at %v, the newest of %d baselines lasts %v", now, len(watched), left)
		}
	}
}

func TestDecide_SmallShareGetsNoPin(t *testing.T) {
	small := []baseline{{files: 9, lost: 9}}
	if pins := append(decide(standard, small, sample{}, time.Now()), watchPins(small, time.Now())...); len(pins) > 0 {
		t.Errorf("pins = %+v", pins)
	}
}

func TestDecide_AlarmNamesLastSnapshotBeforeTheLoss(t *testing.T) {
	var baselines []baseline
	for i, lost := range []int64{81, 80, 80, 40, 5} {
		baselines = append(baselines, baseline{snapshot: btrfs.UUID{byte(i)}, files: 100, lost: lost})
	}
	pins := decide(standard, baselines, sample{}, time.Now())
	if len(pins) != 3 || pins[2].Alarm || pins[0].Snapshot[0] != 0 || pins[0].Alarm || pins[1].Snapshot[0] != 2 || !pins[1].Alarm {
		t.Errorf("pins = %+v, want snapshots 0, 2 and 3, with the alarm on 2", pins)
	}
}

func TestDecide_PinsLatestWorkAfterEarlierEdits(t *testing.T) {
	first := baseline{snapshot: btrfs.UUID{1}, files: 21, lost: 19}
	for lost, wantAlarm := range map[int64]bool{18: true, 12: false} {
		previous := baseline{snapshot: btrfs.UUID{2}, files: 28, lost: lost}
		pins := decide(standard, []baseline{first, previous}, sample{}, time.Time{})
		if len(pins) != 2 || pins[1].Snapshot != previous.snapshot || pins[1].Alarm != wantAlarm {
			t.Errorf("with %d files lost, the pins are %+v", lost, pins)
		}
	}
}

func TestDecide_DamageDoesNotDrawTheAlarmToAnOldBaseline(t *testing.T) {
	damage := model.Damage{Confirmed: true, Files: []string{"a", "b"}}
	for lost, wantAlarm := range map[int64]bool{12: true, 20: false} {
		old := baseline{snapshot: btrfs.UUID{1}, files: 20, lost: lost, damage: damage}
		previous := baseline{snapshot: btrfs.UUID{2}, files: 20, lost: 10}
		pins := decide(standard, []baseline{old, previous}, sample{}, time.Time{})
		if len(pins) != 2 || pins[1].Alarm != wantAlarm || pins[0].Alarm == wantAlarm {
			t.Errorf("with %d files of the damaged baseline lost, the pins are %+v", lost, pins)
		}
	}
}

func TestDecide_IntactSnapshotFollowsADamagedBaseline(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	damaged := baseline{since: now, files: 100, damage: model.Damage{Confirmed: true}}
	for damage, want := range map[bool]int{false: 1, true: 0} {
		previous := baseline{files: 100, damage: model.Damage{Suspected: damage}}
		if pins := watchPins([]baseline{damaged, previous}, now); len(pins) != want {
			t.Errorf("after %+v, the pins are %+v, want %d", previous, pins, want)
		}
	}
}

func TestDisplaced_BoundsTheAlarmsAndKeepsEachFirst(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		var open, firsts []newPin
		hasEvidence := false
		for i := range 60 {
			pin := newPin{Snapshot: btrfs.UUID{byte(i)}, Files: 100, Lost: 1 + random.Int64N(100)}
			if random.IntN(10) == 0 {
				pin.Scrambled = 20
			}
			if i <= model.MaxAlarms || (pin.Scrambled > 0 && !hasEvidence) {
				firsts = append(firsts, pin)
				hasEvidence = hasEvidence || (i >= model.MaxAlarms && pin.Scrambled > 0)
			}
			open = append(open, pin)
			ended := displaced(open)
			open = slices.DeleteFunc(open, func(p newPin) bool { return slices.Contains(ended, p) })
			lacksFirst := slices.ContainsFunc(firsts, func(p newPin) bool { return !slices.Contains(open, p) })
			if len(open) > 11 || lacksFirst || open[len(open)-1] != pin {
				t.Fatalf("after %d alarms, the open ones are %+v", i+1, open)
			}
		}
	}
}
