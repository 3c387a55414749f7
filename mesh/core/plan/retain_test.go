package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"btrmesh/btrfs"
)

// TestRetain reads a line "retain KEEP [now=TIME] [min-age=DURATION]" and one
// line "NAME TIME [pin=REASON] [modified] [writable] [interim] [received=TIME]" for each
// snapshot; they were taken in this order, whatever their times say.
func TestRetain(t *testing.T) {
	runText(t, "testdata/retain.txt", func(t *testing.T, lines []string) string {
		t.Helper()
		k, now := retainArgs(t, lines[0])
		pins := map[btrfs.UUID]string{}
		var snaps []Snapshot
		for i, line := range lines[1:] {
			name, args := words(line)
			s := Snapshot{Name: name, UUID: uuidOf(name), CTransID: uint64(i + 1), Taken: at(t, args["at"]), ReadOnly: true}
			if received, ok := args["received"]; ok {
				s.Received = at(t, received)
			}
			if pin, ok := args["pin"]; ok {
				pins[s.UUID] = pin
			}
			_, s.Modified = args["modified"]
			_, s.Interim = args["interim"]
			if _, writable := args["writable"]; writable {
				s.ReadOnly = false
			}
			snaps = append(snaps, s)
		}
		return verdicts(Retain(k, snaps, pins, now))
	})
}

func retainArgs(t *testing.T, line string) (Keep, time.Time) {
	t.Helper()
	_, args := words(line)
	var k Keep
	var err error
	if args["keep"] != "" {
		if k, err = ParseKeep(args["keep"]); err != nil {
			t.Fatal(err)
		}
	}
	if text, ok := args["min-age"]; ok {
		if k.MinAge, err = time.ParseDuration(text); err != nil {
			t.Fatal(err)
		}
	}
	now := noon
	if text, ok := args["now"]; ok {
		now = at(t, text)
	}
	return k, now
}

func at(t *testing.T, text string) time.Time {
	t.Helper()
	for _, layout := range []string{"2006-01-02T15:04", "2006-01-02", time.RFC3339} {
		if tm, err := time.Parse(layout, text); err == nil {
			return tm
		}
	}
	t.Fatalf("cannot read the time %q", text)
	return time.Time{}
}

func verdicts(all []Verdict) string {
	var b strings.Builder
	for _, v := range all {
		if v.Keep {
			fmt.Fprintf(&b, "keep %s: %s\n", v.Name, strings.Join(v.Reasons, ", "))
		} else {
			fmt.Fprintf(&b, "drop %s\n", v.Name)
		}
	}
	return b.String()
}

type retention struct {
	keep  Keep
	snaps []Snapshot
	pins  map[btrfs.UUID]string
}

func retentions() *rapid.Generator[retention] {
	count := rapid.IntRange(0, 4)
	return rapid.Custom(func(t *rapid.T) retention {
		r := retention{
			keep: Keep{
				Last: count.Draw(t, "last"), Hourly: count.Draw(t, "hourly"), Daily: count.Draw(t, "daily"),
				Weekly: count.Draw(t, "weekly"), Monthly: count.Draw(t, "monthly"),
				MinAge: time.Duration(rapid.IntRange(0, 100).Draw(t, "min age")) * time.Hour,
			},
			snaps: snapshots().Draw(t, "snapshots"),
			pins:  map[btrfs.UUID]string{},
		}
		for _, s := range r.snaps {
			if rapid.IntRange(0, 5).Draw(t, "pinned") == 0 {
				r.pins[s.UUID] = "base"
			}
		}
		return r
	})
}

func kept(all []Verdict) []Snapshot {
	var snaps []Snapshot
	for _, v := range all {
		if v.Keep {
			snaps = append(snaps, v.Snapshot)
		}
	}
	return snaps
}

func TestRetain_KeepsPinnedNewestAndModified(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		r := retentions().Draw(rt, "case")
		all := Retain(r.keep, r.snaps, r.pins, noon)
		if len(all) != len(r.snaps) {
			rt.Fatalf("%d verdicts for %d snapshots", len(all), len(r.snaps))
		}
		newest := true
		for _, v := range slices.Backward(all) {
			_, pinned := r.pins[v.UUID]
			if !v.Keep && (pinned || !v.usable() || newest) {
				rt.Errorf("drops %+v", v)
			}
			if v.Keep != (len(v.Reasons) > 0) {
				rt.Errorf("keep %v, reasons %q", v.Keep, v.Reasons)
			}
			newest = newest && !v.usable()
		}
	})
}

func TestRetain_Idempotent(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		r := retentions().Draw(rt, "case")
		first := Retain(r.keep, r.snaps, r.pins, noon)
		once := kept(first)
		second := Retain(r.keep, once, r.pins, noon)
		if hidesJump(first, second) {
			rt.Skip("the first call dropped the evidence of a jump")
		}
		if diff := cmp.Diff(once, kept(second)); diff != "" {
			rt.Error(diff)
		}
	})
}

// hidesJump reports whether a jump that precedes a kept snapshot in first cannot be seen in second, which has
// only the kept snapshots.
func hidesJump(first, second []Verdict) bool {
	var before []int
	for i, start := range findEraStarts(first) {
		if first[i].Keep {
			before = append(before, start)
		}
	}
	after := findEraStarts(second)
	for i := range after {
		followedJump := before[i] > 0 && (i == 0 || before[i] != before[i-1])
		if followedJump && (i == 0 || after[i] != i) {
			return true
		}
	}
	return false
}

func TestRetain_CountsOneHistoryOnceAJumpIsHidden(t *testing.T) {
	snaps := []Snapshot{
		{CTransID: 1, Taken: noon, Name: "before", ReadOnly: true},
		{CTransID: 2, Taken: noon.Add(-2 * time.Hour), Name: "jumped", ReadOnly: true},
		{CTransID: 3, Taken: noon, Name: "after", ReadOnly: true},
	}
	for _, want := range [][]Snapshot{{snaps[0], snaps[2]}, {snaps[2]}, {snaps[2]}} {
		snaps = kept(Retain(Keep{Monthly: 1}, snaps, nil, noon))
		if diff := cmp.Diff(want, snaps); diff != "" {
			t.Fatal(diff)
		}
	}
}

func TestRetain_MonotonicInCounts(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		r := retentions().Draw(rt, "case")
		fewer := kept(Retain(r.keep, r.snaps, r.pins, noon))
		r.keep.Daily++
		r.keep.Last++
		more := kept(Retain(r.keep, r.snaps, r.pins, noon))
		for _, s := range fewer {
			if !slices.Contains(more, s) {
				rt.Errorf("%+v was dropped after raising the counts", s)
			}
		}
	})
}

// Without MinAge, setting the clock forward must not drop any snapshot.
func TestRetain_ClockSetForward(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		r := retentions().Draw(rt, "case")
		r.keep.MinAge = 0
		today := Retain(r.keep, r.snaps, r.pins, noon.Add(2*time.Hour))
		later := Retain(r.keep, r.snaps, r.pins, noon.AddDate(74, 0, 0))
		if diff := cmp.Diff(today, later); diff != "" {
			rt.Error(diff)
		}
	})
}

// A clock is wrong when the snapshot arrives and correct when retention runs.
func TestRetain_MinAgeWithWrongClock(t *testing.T) {
	now := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	day := 24 * time.Hour
	for name, c := range map[string]struct {
		received, taken time.Time
		stays           bool
	}{
		"received in 1970, taken yesterday": {time.Unix(60, 0), now.Add(-day), true},
		"received in 1970, taken long ago":  {time.Unix(60, 0), now.Add(-99 * day), false},
		"received in 2036, taken yesterday": {now.Add(3650 * day), now.Add(-day), true},
		"received in 2036, taken long ago":  {now.Add(3650 * day), now.Add(-99 * day), false},
		"taken in 1970, received yesterday": {now.Add(-day), time.Unix(60, 0), true},
		"taken in 2036, received long ago":  {now.Add(-99 * day), now.Add(3650 * day), false},
	} {
		old := Snapshot{UUID: uuidOf("old"), CTransID: 1, Taken: c.taken, Received: c.received, ReadOnly: true}
		newest := Snapshot{UUID: uuidOf("new"), CTransID: 2, Taken: now, Received: now, ReadOnly: true}
		if got := Retain(Keep{Last: 1, MinAge: 30 * day}, []Snapshot{old, newest}, nil, now)[0]; got.Keep != c.stays {
			t.Errorf("%s: Keep = %v (%q)", name, got.Keep, got.Reasons)
		}
	}
}

func snapshots() *rapid.Generator[[]Snapshot] {
	one := rapid.Custom(func(t *rapid.T) Snapshot {
		return Snapshot{
			UUID:     uuidOf(rapid.StringMatching("[a-h]?").Draw(t, "uuid")),
			CTransID: rapid.Uint64Range(1, 3).Draw(t, "ctransid"),
			Taken:    noon.Add(time.Duration(rapid.IntRange(-3000, 1).Draw(t, "taken")) * time.Hour),
			Name:     rapid.StringMatching("[a-d]").Draw(t, "name"),
			ReadOnly: rapid.IntRange(0, 9).Draw(t, "writable") > 0,
			Modified: rapid.IntRange(0, 9).Draw(t, "modified") == 0,
		}
	})
	return rapid.SliceOfNDistinct(one, 0, 12, func(s Snapshot) string {
		return fmt.Sprint(s.UUID, s.CTransID, s.Taken, s.Name)
	})
}
