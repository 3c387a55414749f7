package alert_test

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/control"
)

// reporting is an appliance whose clock a test sets. It starts on a Friday.
type reporting struct {
	*testing.T
	*alert.Teller
	now     time.Time
	zone    *time.Location
	summary alert.Summary
	unread  error
}

func newReporting(t *testing.T, config alert.Config, channel, period string) *reporting {
	t.Helper()
	r := &reporting{
		T: t, now: time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC), zone: time.UTC, summary: alert.Summary{Headline: "all is well"},
		Teller: tellerWithStore(t, config),
	}
	r.restart()
	if _, _, err := r.SetReport(control.SetAlertReport{Name: channel, Report: period}); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *reporting) restart() {
	r.Teller = &alert.Teller{
		Config: r.Config, Store: r.Store, Log: slog.New(slog.DiscardHandler), Appliance: func() string { return "nas-a" },
		Now: func() time.Time { return r.now }, Zone: func() *time.Location { return r.zone },
		Summarize: func(context.Context) (alert.Summary, error) { return r.summary, r.unread },
	}
}

// after moves the clock and looks for due reports twice, with a restart in between.
func (r *reporting) after(d time.Duration) {
	r.Helper()
	r.now = r.now.Add(d)
	for range 2 {
		if err := r.Report(r.Context()); err != nil {
			r.Fatal(err)
		}
		r.restart()
	}
}

func TestReport_OncePerPeriodAcrossRestartsAndClockChanges(t *testing.T) {
	const day, report = 24 * time.Hour, "nas-a: weekly report: all is well."
	in := startInbox(t)
	r := newReporting(t, alert.Config{Ntfy: in.url}, "ntfy", control.ReportWeekly)
	r.after(2*day + 19*time.Hour) // Monday, 7:00
	in.want(t)
	r.after(time.Hour)
	in.want(t, report)

	r.after(-2 * time.Hour)
	r.after(3 * time.Hour)
	r.zone = time.FixedZone("west", -8*60*60)
	r.after(0)
	r.after(day)
	in.want(t)

	r.after(30 * day) // the appliance was off
	in.want(t, report)
	r.after(3650 * day)
	in.take()
	r.after(-3650 * day)
	in.want(t)
	r.after(7 * day)
	in.want(t, report)
}

func TestReport_RetriesAFailedChannel(t *testing.T) {
	in := startInbox(t)
	synctest.Test(t, func(t *testing.T) {
		r := newReporting(t, alert.Config{Ntfy: in.url}, "ntfy", control.ReportDaily)
		in.setRefuse(func(w http.ResponseWriter, _ string) bool {
			w.WriteHeader(http.StatusBadGateway)
			return true
		})
		r.now = r.now.Add(24 * time.Hour)
		if err := errors.Join(r.Report(t.Context()), r.Report(t.Context())); err != nil || r.Teller.Failed() == nil {
			t.Fatalf("the failure gives no warning: %v", err)
		}
		if _, requests := in.take(); requests != 1 {
			t.Errorf("there were %d requests without a pause", requests)
		}
		in.setRefuse(nil)
		time.Sleep(time.Hour)
		r.unread = errors.New("disk failure")
		r.after(time.Hour)
		in.want(t, "daily report: the status cannot be read.\n\ndisk failure")
	})
}

func TestReport_KeepsNamesAsText(t *testing.T) {
	in := startInbox(t)
	for channel, c := range map[string]struct {
		config alert.Config
		want   string
	}{
		"slack":   {alert.Config{Slack: in.url}, "&lt;!channel&gt; *a*  Bcc: b"},
		"discord": {alert.Config{Discord: in.url}, `\<!channel> \*a\*  Bcc: b`},
	} {
		r := newReporting(t, c.config, channel, control.ReportDaily)
		r.summary.Lines = []string{"<!channel> *a*\r\nBcc: b", strings.Repeat("long ", 1000)}
		if _, err := r.ReportNow(t.Context()); err != nil {
			t.Fatal(err)
		}
		accepted, _ := in.take()
		var got struct{ Text, Content string }
		if err := json.Unmarshal([]byte(accepted[0]), &got); err != nil {
			t.Fatal(err)
		}
		if text := got.Text + got.Content; !strings.Contains(text, c.want) || len(text) > 2010 {
			t.Errorf("%s got %q", channel, text)
		}
	}
}

func TestSetReport_EndsWithItsChannel(t *testing.T) {
	in := startInbox(t)
	r := newReporting(t, alert.Config{Heartbeat: in.url}, "heartbeat", control.ReportOff)
	if _, _, err := r.SetReport(control.SetAlertReport{Name: "heartbeat", Report: control.ReportDaily}); err == nil {
		t.Error("a heartbeat accepts reports")
	}
	add := control.AddAlertChannel{Kind: "ntfy", Name: "phone", URL: in.url, Report: control.ReportDaily}
	_, _, addErr := r.Add(add)
	r.after(24 * time.Hour)
	in.want(t, "daily report")
	_, removeErr := r.Remove(control.RemoveAlertChannel{Name: "phone"})
	add.Report = ""
	_, _, againErr := r.Add(add)
	if err := errors.Join(addErr, removeErr, againErr); err != nil {
		t.Fatal(err)
	}
	r.after(24 * time.Hour)
	in.want(t)
}
