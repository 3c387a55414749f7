package timeline

import (
	"slices"
	"testing"
	"time"
)

var now = time.Date(2026, time.December, 17, 15, 0, 0, 0, time.UTC)

// hourly returns a point for each letter, an hour apart and ending now. The only lane holds those marked x.
func hourly(pattern string, spacing time.Duration) (points []Point) {
	for i, letter := range pattern {
		state := map[rune]State{'x': Held, 'd': Damaged}[letter]
		points = append(points, Point{Taken: now.Add(time.Duration(i+1-len(pattern)) * time.Hour), Copies: []Copy{{state, spacing}}})
	}
	return points
}

func TestStatesOf(t *testing.T) {
	for _, c := range []struct {
		name, held string
		spacing    time.Duration
		want       string
	}{
		{"outage", "xx..dx", time.Hour, "xx!!dx"},
		{"before the first copy", "...xx", time.Hour, "...xx"},
		{"thinned by retention", "x..x..x", 3 * time.Hour, "x..x..x"},
		{"outage between thinned points", "x.....x", 3 * time.Hour, "x..!..x"},
		{"the newest is not due yet", "xx...", time.Hour, "xx!!."},
		{"only a pin keeps the older point", "x...x", 0, "x...x"},
	} {
		var got []byte
		for _, state := range statesOf(hourly(c.held, c.spacing), 0, now) {
			got = append(got, ".!xd"[state])
		}
		if string(got) != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestLay_Lane(t *testing.T) {
	lane := Lay(hourly("xd..x", time.Hour), 1, 4, now).Zones[0].Lanes[0]
	if want := []Dot{{X: 10}, {X: 30, Damaged: true}, {X: 90, Selected: true}}; !slices.Equal(lane.Dots, want) {
		t.Errorf("dots are %v, want %v", lane.Dots, want)
	}
	if !slices.Equal(lane.Gaps, []Extent{{40, 40}}) || !slices.Equal(lane.Spans, []Span{{10, 30}, {90, 90}}) {
		t.Errorf("gaps are %v, spans are %v", lane.Gaps, lane.Spans)
	}
}

func TestLay_Zones(t *testing.T) {
	for _, c := range []struct {
		name string
		ages []int    // in hours
		want []Period // of each point
	}{
		{"empty", nil, nil},
		{"boundaries", []int{721, 720, 25, 24, 0}, []Period{Months, Days, Days, Hours, Hours}},
		{"idle share", []int{900, 800}, []Period{Months, Months}},
		{"clock was ahead", []int{50, -900, 30, 1}, []Period{Days, Days, Days, Hours}},
	} {
		var points []Point
		for _, age := range c.ages {
			points = append(points, Point{Taken: now.Add(-time.Duration(age) * time.Hour)})
		}
		var got []Period
		for _, zone := range Lay(points, 0, -1, now).Zones {
			got = append(got, slices.Repeat([]Period{zone.Period}, len(zone.Slots))...)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestLay_MergesSlots(t *testing.T) {
	for _, n := range []int{1, MaxSlots, MaxSlots + 1, 2000} {
		points := slices.Repeat([]Point{{Taken: now, Bytes: 1}}, n)
		points[0].Pinned = true
		slots := Lay(points, 0, n-1, now).Zones[0].Slots
		next := 0
		for i, slot := range slots {
			isSound := slot.First == next && slot.Bytes == int64(slot.Last-slot.First+1) && slot.Bytes > 0
			if !isSound || slot.Pinned != (i == 0) || slot.Selected != (i == len(slots)-1) {
				t.Fatalf("%d points: slot %d is %+v", n, i, slot)
			}
			next = slot.Last + 1
		}
		if next != n || len(slots) != min(n, MaxSlots) {
			t.Errorf("%d slots cover %d of %d points", len(slots), next, n)
		}
	}
}

func TestLay_Scale(t *testing.T) {
	for _, c := range []struct {
		bytes, lowest int64
		height        int
	}{{0, 100, minColumn}, {1000, 100, 19}, {1e6, 100, 76}, {5e9, 1e6, 70}, {1e12, 1e8, 76}} {
		chart := Lay([]Point{{Taken: now, Bytes: c.bytes}}, 0, 0, now)
		if height := baseline - chart.Zones[0].Slots[0].Top; height != c.height || chart.Scale[0].Bytes != c.lowest {
			t.Errorf("%d bytes: height %d on the scale %v", c.bytes, height, chart.Scale)
		}
	}
}
