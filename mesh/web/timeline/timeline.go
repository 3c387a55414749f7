// Package timeline lays out the restore points of a share. Horizontal positions are percentages of the width of a
// zone, and vertical ones are pixels from the top.
package timeline

import (
	"math"
	"time"
)

// Point is a restore point.
type Point struct {
	Taken  time.Time
	Bytes  int64 // of new data
	Pinned bool
	Alarm  bool   // it precedes a mass change, or has work that a restore left out
	Copies []Copy // one for each lane
}

// Copy is a restore point in one place.
type Copy struct {
	State State
	// Spacing is how far apart the place keeps restore points from this one on. Zero means unknown.
	Spacing time.Duration
}

// State says whether a place has a restore point. A slot shows the greatest state of its points.
type State uint8

// The states. Missed is not an input; Lay derives it.
const (
	Absent State = iota
	Missed
	Held
	Damaged
)

// Period is the age of the points in a zone.
type Period string

// The periods, oldest first.
const (
	Months Period = "months"
	Days   Period = "days"  // the last 30 days
	Hours  Period = "hours" // the last 24 hours
)

// MaxSlots is the number of slots above which the points of a zone are merged.
const MaxSlots = 31

// The vertical layout.
const (
	baseline       = 132 // of the columns
	pixelsPerPower = 19  // of ten
	powers         = 4   // between the lowest and the highest label of the scale
	minColumn      = 2
	firstLane      = 176
	laneHeight     = 26
	bottomMargin   = 16
)

// maxTicks limits the time labels of a zone.
const maxTicks = 4

// Chart is a timeline.
type Chart struct {
	Height int
	Lanes  []int // the middle of each lane
	Scale  []Level
	Zones  []Zone // those that have points, oldest first
}

// Level is a line of the scale for the sizes of changes.
type Level struct {
	Y     int
	Bytes int64
}

// Zone is a part of the timeline.
type Zone struct {
	Period Period
	Slots  []Slot
	Lanes  []Lane
}

// Slot stands for the points from First to Last, which are indexes.
type Slot struct {
	First, Last int
	Extent
	Bytes    int64
	Top      int // of its column
	Pinned   bool
	Alarm    bool
	Selected bool
	Tick     bool // it has room for a time label
}

// Extent is a horizontal range.
type Extent struct{ Left, Width float64 }

// Middle returns the centre of e.
func (e Extent) Middle() float64 { return round(e.Left + e.Width/2) }

// Lane shows one place in one zone.
type Lane struct {
	Y     int
	Spans []Span // connect neighbouring dots
	Dots  []Dot
	Gaps  []Extent // of missed points
}

// Span is a horizontal line.
type Span struct{ From, To float64 }

// Dot is a slot of which a place has a point.
type Dot struct {
	X                 float64
	Damaged, Selected bool
}

// Lay arranges points, which are in the order of their history, oldest first. selected is an index, or -1.
func Lay(points []Point, lanes, selected int, now time.Time) Chart {
	chart := Chart{Height: firstLane + (lanes-1)*laneHeight + bottomMargin}
	states := make([][]State, lanes)
	for lane := range lanes {
		chart.Lanes = append(chart.Lanes, firstLane+lane*laneHeight)
		states[lane] = statesOf(points, lane, now)
	}
	var largest int64
	first := 0
	for _, period := range []Period{Months, Days, Hours} {
		end := periodEnd(points, period, now)
		if end <= first {
			continue
		}
		zone := Zone{Period: period, Slots: slotsOf(points, first, end, selected)}
		for lane, y := range chart.Lanes {
			zone.Lanes = append(zone.Lanes, laneOf(zone.Slots, states[lane], y))
		}
		for _, slot := range zone.Slots {
			largest = max(largest, slot.Bytes)
		}
		chart.Zones = append(chart.Zones, zone)
		first = end
	}
	chart.scale(largest)
	return chart
}

// periodEnd returns the index of the first point that belongs to a later period. A point with a wrong time
// cannot reorder the history.
func periodEnd(points []Point, period Period, now time.Time) int {
	const day = 24 * time.Hour
	minAge, isBounded := map[Period]time.Duration{Months: 30 * day, Days: day}[period]
	end := len(points)
	for isBounded && end > 0 && now.Sub(points[end-1].Taken) <= minAge {
		end--
	}
	return end
}

// statesOf returns the state of each point in a lane. A point was missed if the place would have kept one of that time.
func statesOf(points []Point, lane int, now time.Time) []State {
	states := make([]State, len(points))
	older := -1
	markMissed := func(end int, newer time.Time) {
		if older < 0 {
			return
		}
		spacing := points[older].Copies[lane].Spacing
		for i := older + 1; i < end && spacing > 0; i++ {
			if points[i].Taken.Sub(points[older].Taken) >= spacing && newer.Sub(points[i].Taken) >= spacing {
				states[i] = Missed
			}
		}
	}
	for i, p := range points {
		states[i] = p.Copies[lane].State
		if states[i] != Absent {
			markMissed(i, p.Taken)
			older = i
		}
	}
	markMissed(len(points), now)
	return states
}

// slotsOf divides the points from first to before end. The newest get slots of their own if there is room.
func slotsOf(points []Point, first, end, selected int) []Slot {
	slots := make([]Slot, min(end-first, MaxSlots))
	width := 100 / float64(len(slots))
	tickEvery := ceilDiv(len(slots), maxTicks)
	for i := range slots {
		size := ceilDiv(end-first, len(slots)-i)
		slot := Slot{
			First: first, Last: first + size - 1, Extent: Extent{round(float64(i) * width), round(width)},
			Selected: first <= selected && selected < first+size,
			Tick:     i%tickEvery == tickEvery/2 && i+(tickEvery-1)/2 < len(slots),
		}
		for _, p := range points[first : first+size] {
			slot.Bytes += max(p.Bytes, 0)
			slot.Pinned = slot.Pinned || p.Pinned
			slot.Alarm = slot.Alarm || p.Alarm
		}
		slots[i] = slot
		first += size
	}
	return slots
}

func laneOf(slots []Slot, states []State, y int) Lane {
	lane := Lane{Y: y}
	previous := Absent
	for _, slot := range slots {
		state := Absent
		for _, one := range states[slot.First : slot.Last+1] {
			state = max(state, one)
		}
		switch {
		case state == Missed && previous == Missed:
			gap := &lane.Gaps[len(lane.Gaps)-1]
			gap.Width = round(slot.Left + slot.Width - gap.Left)
		case state == Missed:
			lane.Gaps = append(lane.Gaps, slot.Extent)
		case state >= Held && previous >= Held:
			lane.Spans[len(lane.Spans)-1].To = slot.Middle()
		case state >= Held:
			lane.Spans = append(lane.Spans, Span{slot.Middle(), slot.Middle()})
		}
		if state >= Held {
			lane.Dots = append(lane.Dots, Dot{X: slot.Middle(), Damaged: state == Damaged, Selected: slot.Selected})
		}
		previous = state
	}
	return lane
}

// scale chooses a logarithmic scale that fits the largest change, and sets the height of each column.
func (c *Chart) scale(largest int64) {
	const leastTop, mostTop = 6, 18 // powers of ten
	top := int(math.Ceil(math.Log10(float64(max(largest, 1)))))
	bottom := min(max(top, leastTop), mostTop) - powers
	for power := 0; power <= powers; power += 2 {
		c.Scale = append(c.Scale, Level{Y: baseline - power*pixelsPerPower, Bytes: int64(math.Pow10(bottom + power))})
	}
	for _, zone := range c.Zones {
		for i, slot := range zone.Slots {
			height := (math.Log10(float64(max(slot.Bytes, 1))) - float64(bottom)) * pixelsPerPower
			zone.Slots[i].Top = baseline - max(int(math.Round(height)), minColumn)
		}
	}
}

func ceilDiv(a, b int) int { return (a + b - 1) / b }

func round(percent float64) float64 { return math.Round(percent*100) / 100 }
