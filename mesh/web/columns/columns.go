// Package columns lays out a chart of stacked columns with a vertical scale. Horizontal positions are
// percentages and vertical ones are pixels, so that text keeps its size at any width.
package columns

import (
	"math"
	"time"
)

// The vertical positions of a chart.
const (
	top      = 8
	baseline = 128
	height   = 150

	minBarHeight = 2 // keeps a small value visible
	maxIntervals = 4 // of the scale
	gap          = 0.25
)

// Column is one period.
type Column struct {
	Label  string  // below the column; may be empty
	Values []int64 // from the bottom up, one for each series
}

// Chart is the layout of some columns.
type Chart struct {
	Height, LabelY int
	Ticks          []Tick // from zero upwards
	Bars           []Bar
	Labels         []Label
}

// Tick is a line of the scale.
type Tick struct {
	Value int64
	Y     float64
}

// Bar is one value that is not zero.
type Bar struct {
	Column, Series      int
	X, Width, Y, Height float64
}

// Label is centred on X.
type Label struct {
	X    float64
	Text string
}

// Scale returns the smallest round step between two ticks that is at least least.
type Scale func(least int64) int64

// Decimal is the Scale of counts and sizes: 1, 2, 5, 10 and so on.
func Decimal(least int64) int64 {
	for power := int64(1); power <= math.MaxInt64/10; power *= 10 {
		for _, step := range []int64{power, 2 * power, 5 * power} {
			if step >= least {
				return step
			}
		}
	}
	return least
}

// Seconds is the Scale of durations. Each of its ticks is a whole number of minutes, hours or days.
func Seconds(least int64) int64 {
	const day = 24 * time.Hour
	for _, step := range []time.Duration{
		time.Minute, 2 * time.Minute, 5 * time.Minute, 15 * time.Minute, 30 * time.Minute,
		time.Hour, 2 * time.Hour, 6 * time.Hour, 12 * time.Hour,
	} {
		if seconds := int64(step / time.Second); seconds >= least {
			return seconds
		}
	}
	return Decimal(divideUp(least, int64(day/time.Second))) * int64(day/time.Second)
}

// Lay returns the layout of columns. A chart without values has only the tick at zero.
func Lay(columns []Column, scale Scale) Chart {
	var highest int64
	for _, c := range columns {
		var sum int64
		for _, v := range c.Values {
			sum += v
		}
		highest = max(highest, sum)
	}
	step := scale(divideUp(highest, maxIntervals))
	intervals := divideUp(highest, step)
	pixelsPerUnit := (baseline - top) / float64(max(intervals, 1)*step)

	chart := Chart{Height: height, LabelY: height - 4}
	for i := range intervals + 1 {
		chart.Ticks = append(chart.Ticks, Tick{i * step, round(baseline - float64(i*step)*pixelsPerUnit)})
	}
	slot := 100 / float64(len(columns))
	for i, c := range columns {
		left := slot * float64(i)
		if c.Label != "" {
			chart.Labels = append(chart.Labels, Label{round(left + slot/2), c.Label})
		}
		y := float64(baseline)
		for series, v := range c.Values {
			if v <= 0 {
				continue
			}
			size := max(minBarHeight, float64(v)*pixelsPerUnit)
			y -= size
			chart.Bars = append(chart.Bars, Bar{i, series, round(left + slot*gap/2), round(slot * (1 - gap)), round(y), round(size)})
		}
	}
	return chart
}

func divideUp(n, by int64) int64 { return (n + by - 1) / by }

func round(x float64) float64 { return math.Round(100*x) / 100 }
