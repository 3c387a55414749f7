package web

import (
	"slices"
	"strings"
	"time"

	"btrmesh/mesh/api"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/columns"
)

// columnChart is the data of the partial "column-chart".
type columnChart struct {
	columns.Chart
	Title   string
	Series  []chartSeries
	Periods []chartPeriod
	format  func(int64) string
}

type chartSeries struct {
	Name, Class string
	Total       string // empty if a sum makes no sense
}

type chartPeriod struct {
	columns.Column
	Name string
}

// Format formats a value of the chart.
func (c columnChart) Format(value int64) string { return c.format(value) }

// Describe names a period with its values.
func (c columnChart) Describe(period int) string {
	var values []string
	for i, v := range c.Periods[period].Values {
		values = append(values, strings.ToLower(c.Series[i].Name)+" "+c.format(v))
	}
	return c.Periods[period].Name + ": " + strings.Join(values, ", ")
}

// laidOut returns c with its layout.
func (c columnChart) laidOut(scale columns.Scale) columnChart {
	all := make([]columns.Column, len(c.Periods))
	for i, p := range c.Periods {
		all[i] = p.Column
	}
	c.Chart = columns.Lay(all, scale)
	return c
}

// chartPeriodAt names the hour, day or month that starts at a time. Only some periods get a label.
func (l locale) chartPeriodAt(span control.Range, index int, start time.Time, values ...int64) chartPeriod {
	local := l.Local(start)
	p := chartPeriod{Values: values}
	switch span {
	case control.RangeYear:
		p.Name = local.Format("January 2006")
		if index%2 == 1 {
			p.Label = local.Format("Jan")
		}
	case control.RangeMonth:
		p.Name = l.Date(start)
		if index%7 == 0 {
			p.Label = local.Format("2 Jan")
		}
	case control.RangeDay:
		p.Name = say.Capital(l.When(start))
		if local.Hour()%6 == 0 {
			p.Label = local.Format("15:04")
		}
	}
	return p
}

// totalsCharts plots the data and the number of runs.
func (l locale) totalsCharts(span control.Range, totals []control.Total) []columnChart {
	data := columnChart{Title: "Data copied", format: l.Amount}
	runs := columnChart{Title: "Copies made", format: l.Number}
	var sum control.Total
	for i, t := range totals {
		data.Periods = append(data.Periods, l.chartPeriodAt(span, i, t.StartAt, t.SentBytes, t.ReceivedBytes))
		runs.Periods = append(runs.Periods, l.chartPeriodAt(span, i, t.StartAt, t.Succeeded, t.Failed))
		sum.SentBytes += t.SentBytes
		sum.ReceivedBytes += t.ReceivedBytes
		sum.Succeeded += t.Succeeded
		sum.Failed += t.Failed
	}
	data.Series = []chartSeries{{"Sent", "s1", l.Amount(sum.SentBytes)}, {"Received", "s2", l.Amount(sum.ReceivedBytes)}}
	runs.Series = []chartSeries{{"Succeeded", "column", l.Number(sum.Succeeded)}, {"Failed", "alarm", l.Number(sum.Failed)}}
	return []columnChart{data.laidOut(columns.Decimal), runs.laidOut(columns.Decimal)}
}

// taskCharts plots the last day of a task by the hour. lags are in seconds, oldest first.
func (l locale) taskCharts(t control.Task, lags []float64, runs []control.Run) []columnChart {
	const hours = int(chartTime / time.Hour)
	first := l.Now.Truncate(time.Hour).Add(time.Hour - chartTime)
	var oldest, sent [hours]int64
	var total int64
	hourOf := func(at time.Time) (int, bool) {
		return min(int(at.Sub(first)/time.Hour), hours-1), !at.Before(first)
	}
	if t.LagSeconds != nil {
		lags = append(slices.Clone(lags), *t.LagSeconds)
	}
	for i, lag := range lags {
		if hour, isShown := hourOf(l.Now.Add(-time.Duration(len(lags)-1-i) * api.LagInterval)); isShown {
			oldest[hour] = max(oldest[hour], int64(lag))
		}
	}
	for _, r := range runs {
		if hour, isShown := hourOf(r.Ended); isShown {
			sent[hour] += r.StreamBytes
			total += r.StreamBytes
		}
	}
	data := columnChart{Title: "Data sent", Series: []chartSeries{{"Sent", "s1", l.Amount(total)}}, format: l.Amount}
	age := columnChart{Title: "Age of the copy", Series: []chartSeries{{Name: "At its oldest", Class: "column"}}}
	age.format = func(seconds int64) string { return l.Span(time.Duration(seconds) * time.Second) }
	for i := range hours {
		start := first.Add(time.Duration(i) * time.Hour)
		data.Periods = append(data.Periods, l.chartPeriodAt(control.RangeDay, i, start, sent[i]))
		age.Periods = append(age.Periods, l.chartPeriodAt(control.RangeDay, i, start, oldest[i]))
	}
	return []columnChart{data.laidOut(columns.Decimal), age.laidOut(columns.Seconds)}
}

// Filled returns the positions of the periods that have a value.
func (c columnChart) Filled() (periods []int) {
	for _, bar := range c.Bars {
		periods = append(periods, bar.Column)
	}
	return slices.Compact(periods)
}
