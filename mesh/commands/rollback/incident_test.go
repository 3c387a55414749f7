package rollback

import (
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/commands/restore"
)

func TestLastIncident_OrdersSnapshotsOfOneSecond(t *testing.T) {
	until := time.Date(2027, 1, 25, 0, 0, 0, 0, time.UTC)
	first, earlier := lastIncident([]restore.Bound{
		{Snapshot: "20261226T095525.472Z", Until: until.Add(time.Second)},
		{Snapshot: "20261226T095525Z", Until: until},
		{Snapshot: "20261226T095526Z", Until: until.Add(2 * time.Second)},
	})
	if first != "20261226T095525Z" || earlier != "" {
		t.Errorf("the incident follows %q, and an earlier one %q", first, earlier)
	}
}

func TestLastIncident(t *testing.T) {
	for name, c := range map[string]struct {
		alarms         bounds
		first, earlier int
	}{
		"one alarm":                      {bounds{alarmIn(1, 1, 2)}, 1, 0},
		"at the limit":                   {bounds{alarmIn(1, 1, 2), alarmIn(1, 31, 32)}, 1, 0},
		"beyond the limit":               {bounds{alarmIn(1, 1, 2), alarmIn(1, 32, 33)}, 32, 1},
		"a slow attack":                  {bounds{alarmIn(1, 49, 50), alarmIn(1, 1, 2), alarmIn(1, 25, 26)}, 1, 0},
		"a late alarm with an early pin": {bounds{alarmIn(1, 5, 6), alarmIn(2, 1, 9)}, 1, 0},
	} {
		if first, earlier := lastIncident(c.alarms); first != nameAt(c.first) || earlier != nameAt(c.earlier) {
			t.Errorf("%s: got %q and %q, want hours %d and %d", name, first, earlier, c.first, c.earlier)
		}
	}
}

func TestOutOfReach(t *testing.T) {
	for name, c := range map[string]struct {
		others bounds
		want   string
	}{
		"no other place":             {nil, ""},
		"offline with a tighter pin": {bounds{alarmIn(2, 5, 6)}, nameAt(5)},
		"online":                     {bounds{alarmIn(2, 5, 6, 5, 6)}, ""},
		"the same pin":               {bounds{alarmIn(2, 1, 6)}, ""},
		"pinned after the attack":    {bounds{alarmIn(2, 10, 11)}, ""},
		"its second alarm":           {bounds{alarmIn(2, 1, 2), alarmIn(2, 5, 6)}, ""},
	} {
		deciding, _ := outOfReach(append(bounds{alarmIn(1, 1, 9, 1, 9)}, c.others...))
		if got := deciding.Snapshot; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestLaterCandidate(t *testing.T) {
	rare := alarmIn(1, 1, 9, 1, 9)
	rejected := hourly(1, 5, 9)
	rejected[1].Pins = []model.Pin{{Kind: model.PinManual, Note: model.NoteSavedState + "rollback"}}
	for name, c := range map[string]struct {
		history []model.Snapshot
		alarms  bounds
		want    string
	}{
		"nothing in between":    {hourly(1, 9), bounds{rare}, ""},
		"no guard saw it":       {hourly(1, 5, 9), bounds{rare}, nameAt(5)},
		"another guard saw it":  {hourly(1, 5, 9), bounds{rare, alarmIn(2, 1, 5, 1, 5)}, ""},
		"the owner rejected it": {rejected, bounds{rare}, ""},
		"a guard pinned it":     {hourly(1, 9), bounds{{Later: nameAt(3)}}, nameAt(3)},
	} {
		if got := laterCandidate(c.history[0], c.history, c.alarms); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestLastGoodMoment(t *testing.T) {
	for name, c := range map[string]struct {
		history     []model.Snapshot
		own, nested bounds
		want        time.Time
	}{
		"no later snapshot": {history: hourly(3)},
		"the next snapshot": {history: hourly(3, 9), want: hour(9).Add(-time.Nanosecond)},
		"an earlier alarm":  {history: hourly(3, 9), own: bounds{alarmIn(1, 3, 7)}, want: hour(7)},
		"the pin of a part": {history: hourly(3, 9), nested: bounds{alarmIn(1, 5, 7)}, want: hour(5)},
		"another incident":  {history: hourly(3, 9), nested: bounds{alarmIn(1, 1, 2)}, want: hour(9).Add(-time.Nanosecond)},
	} {
		if got := lastGoodMoment(c.history[0], c.history, slices.Concat(c.own, c.nested), c.nested); !got.Equal(c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
