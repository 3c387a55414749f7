package alert

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"btrmesh/internal/seq"
	"btrmesh/internal/wallclock"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

const (
	codeReport = "report"

	reportHour    = 8 // local time
	reportWeekday = time.Monday

	// rememberedReports is the number of periods that a clock can go back without repeating a report.
	rememberedReports = 32
	// reportRetryDelay is at least any pause that a server can ask for.
	reportRetryDelay = maxRetryAfter
	summaryTimeout   = time.Minute
)

// Summary is the content of a report.
type Summary struct {
	Headline string
	Lines    []string // the most important first
}

// periodAt names the period that contains a time by the local date on which it began. A report is identified by that name
// rather than by its distance from the last one, so that neither a restart nor a wrong clock shifts or stops the reports.
func periodAt(period string, now time.Time) string {
	year, month, day := now.Date()
	date := time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	if now.Hour() < reportHour {
		date = date.AddDate(0, 0, -1)
	}
	for period == control.ReportWeekly && date.Weekday() != reportWeekday {
		date = date.AddDate(0, 0, -1)
	}
	return date.Format(time.DateOnly)
}

func (t *Teller) localNow() time.Time {
	if t.Zone == nil {
		return wallclock.Read(t.Now)
	}
	return wallclock.Read(t.Now).In(t.Zone())
}

// isOwed reports whether a channel must still get the report of a period.
func isOwed(r state.AlertReport, period string, ch channel) bool {
	hasReceived := r.Partial == period && slices.Contains(r.Reached, ch.name)
	return ch.listedName() == r.Channel && !slices.Contains(r.Sent, period) && !hasReceived
}

// afterSending returns r with the results of an attempt.
func afterSending(r state.AlertReport, period string, result outcomes) state.AlertReport {
	if r.Partial != period {
		r.Reached = nil
	}
	if result.err() != nil {
		r.Partial = period
		r.Reached = slices.Concat(r.Reached, result.delivered())
		return r
	}
	r.Sent = slices.Concat(r.Sent[max(0, len(r.Sent)+1-rememberedReports):], []string{period})
	r.Partial = ""
	r.Reached = nil
	return r
}

// reporter is the state of [Teller.Report] between its calls.
type reporter struct {
	unsaved   map[string]state.AlertReport // by channel; a failing store must not repeat a report
	notBefore map[string]time.Time         // by channel, on the monotonic clock
}

// Report sends the reports that are due. They wait for the end of quiet hours, but not of a snooze. Calls must not overlap.
func (t *Teller) Report(ctx context.Context) error {
	subscribed, err := t.reports()
	if err != nil || len(subscribed) == 0 {
		return err
	}
	c := t.settings()
	if t.isQuiet(c) {
		return nil
	}
	if t.reporter.unsaved == nil {
		t.reporter = reporter{unsaved: map[string]state.AlertReport{}, notBefore: map[string]time.Time{}}
	}
	var summary *Summary
	for _, r := range subscribed {
		if newer, found := t.reporter.unsaved[r.Channel]; found && newer.Period == r.Period {
			r = newer
		}
		period := periodAt(r.Period, t.localNow())
		owed := seq.Filter(c.channels(), func(ch channel) bool { return isOwed(r, period, ch) })
		if len(owed) == 0 || time.Now().Before(t.reporter.notBefore[r.Channel]) {
			continue
		}
		if summary == nil {
			summary = new(t.summary(ctx))
		}
		result := broadcast(ctx, owed, t.reportOf(r.Period+" report", *summary))
		t.status.record(c, result)
		if err := result.err(); err != nil {
			t.Log.Warn("report not delivered", "err", err)
			t.reporter.notBefore[r.Channel] = time.Now().Add(reportRetryDelay)
		}
		t.reporter.unsaved[r.Channel] = afterSending(r, period, result)
		_ = t.saveReports() // the call below repeats it
	}
	return t.saveReports()
}

func (t *Teller) saveReports() error {
	if len(t.reporter.unsaved) == 0 {
		return nil
	}
	err := t.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) {
			for i, r := range me.AlertReports {
				if newer, found := t.reporter.unsaved[r.Channel]; found && newer.Period == r.Period {
					me.AlertReports[i] = newer
				}
			}
		})
	})
	if err != nil {
		return fmt.Errorf("record reports: %w", err)
	}
	clear(t.reporter.unsaved)
	return nil
}

// summary returns the content of a report. If the status cannot be read, that is the news.
func (t *Teller) summary(ctx context.Context) Summary {
	ctx, cancel := context.WithTimeout(ctx, summaryTimeout)
	defer cancel()
	summary, err := t.Summarize(ctx)
	if err != nil {
		return Summary{Headline: "the status cannot be read", Lines: []string{oneLine(err)}}
	}
	return summary
}

func (t *Teller) reportOf(title string, s Summary) Message {
	m := Message{Appliance: t.Appliance(), Code: codeReport, Text: title + ": " + s.Headline + ".", Details: s.Lines, Time: wallclock.Read(t.Now)}
	if t.Link != nil {
		m.Link = t.Link()
	}
	return m
}

// ErrNoReports means that no channel has opted in to reports.
var ErrNoReports = errors.New("no channel gets reports")

// ReportNow sends an extra report to the channels that get reports. It returns the names of those that accepted it, and an
// error that names the others.
func (t *Teller) ReportNow(ctx context.Context) (channels []string, err error) {
	subscribed, err := t.reports()
	if err != nil {
		return nil, err
	}
	c := t.settings()
	wanted := seq.Filter(c.channels(), func(ch channel) bool { return periodOf(subscribed, ch.listedName()) != "" })
	if len(wanted) == 0 {
		return nil, ErrNoReports
	}
	result := broadcast(ctx, wanted, t.reportOf("report", t.summary(ctx)))
	t.status.record(c, result)
	return result.delivered(), result.err()
}
