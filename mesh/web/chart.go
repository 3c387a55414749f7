package web

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/mesh/api"
	"btrmesh/mesh/control"
)

// chart plots a task's lag and the bytes sent per run over the last day. Its coordinate system has
// one unit per minute on the x axis and is 100 units high.
type chart struct {
	Lag          string // SVG polyline points
	WorstSeconds float64
	Runs         []bar
	MaxBytes     int64
	Hours        []control.Fact // axis labels: Name is the x position in percent, Text the time
}

type bar struct {
	control.Run
	X, Top, Height float64
}

const (
	chartMinutes = float64(chartTime / time.Minute)
	barWidth     = 8
)

// chartOf builds a chart from runs and from lag samples, which are ordered oldest first.
func chartOf(t control.Task, lags []float64, runs []control.Run, now time.Time, zone *time.Location) *chart {
	c := new(chart)
	if t.LagSeconds != nil {
		lags = append(slices.Clone(lags), *t.LagSeconds)
	}
	c.WorstSeconds = slices.Max(append([]float64{1}, lags...))
	if len(lags) == 1 { // a polyline needs at least two points
		lags = append(lags, lags[0])
	}
	var line []string
	for i, lag := range lags {
		x := chartMinutes - float64(len(lags)-1-i)*api.LagInterval.Minutes()
		line = append(line, fmt.Sprintf("%.0f,%.1f", x, 100-95*lag/c.WorstSeconds))
	}
	c.Lag = strings.Join(line, " ")
	for _, r := range runs {
		c.MaxBytes = max(c.MaxBytes, r.StreamBytes)
	}
	for _, r := range runs {
		if r.StreamBytes > 0 {
			height := 100 * float64(r.StreamBytes) / float64(c.MaxBytes)
			x := min(chartMinutes-now.Sub(r.Started).Minutes(), chartMinutes-barWidth)
			c.Runs = append(c.Runs, bar{r, x, 100 - height, height})
		}
	}
	firstHour := now.Add(-chartTime).In(zone).Truncate(time.Hour).Add(time.Hour)
	for at := firstHour; at.Before(now.Add(-time.Hour)); at = at.Add(time.Hour) {
		if at.Hour()%6 == 0 {
			c.Hours = append(c.Hours, control.Fact{
				Name: fmt.Sprintf("%.1f%%", 100*(1-now.Sub(at).Hours()/24)), Text: at.Format("15:04"),
			})
		}
	}
	return c
}
