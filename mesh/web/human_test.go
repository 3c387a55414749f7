package web

import (
	"testing"
	"time"

	"btrmesh/internal/parse"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

func TestLocale_Formats(t *testing.T) {
	zone := time.FixedZone("CET", 3600)
	l := locale{Zone: zone, Now: time.Date(2026, 12, 17, 0, 30, 0, 0, zone)}
	before := func(d time.Duration) time.Time { return l.Now.Add(-d).UTC() }
	for _, c := range []struct{ got, want string }{
		{l.Amount(0), "0 B"},
		{l.Amount(999), "999 B"},
		{l.Amount(999_600), "1 MB"},
		{l.Amount(1_540_000_000_000), "1.5 TB"},
		{l.Amount(22_400_000_000), "22 GB"},
		{l.Number(-123_456), "-123,456"},
		{l.Count(18_204, "file"), "18,204 files"},
		{l.Ago(before(59 * time.Second)), "just now"},
		{l.Ago(before(13 * time.Hour)), "13 h ago"},
		{l.Ago(before(400 * day)), "13 months ago"},
		{l.When(before(time.Minute)), "today at 00:29"},
		{l.When(before(time.Hour)), "yesterday at 23:30"},
		{l.When(before(8 * day)), "9 Dec at 00:30"},
		{l.Date(before(365 * day)), "17 Dec 2025"},
		{l.Every(control.TaskSettings{EverySeconds: 3600}), "every hour"},
		{l.Every(control.TaskSettings{EverySeconds: 5400}), "every 90 minutes"},
		{l.Every(control.TaskSettings{EverySeconds: 61}), "every 61 seconds"},
		{l.Every(control.TaskSettings{Schedule: "0 2 * * *"}), "daily at 02:00"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

func TestLocale_TimesAreAcceptedAsInput(t *testing.T) {
	zone, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	l := locale{Zone: zone, Now: time.Date(2026, 12, 17, 0, 30, 20, 0, zone)}
	for _, age := range []time.Duration{7 * time.Second, 5 * time.Minute, 13 * time.Hour, 8 * day, 150 * day, 400 * day} {
		at := l.Now.Add(-age)
		for _, text := range []string{
			l.Date(at), l.When(at), l.Exactly(at), l.ShortTime(at), l.Day(at), l.Moment(at),
			at.Format("2006-01-02 15:04 MST"), at.Format("January 2006"),
		} {
			first, _ := parse.Since(text, l.Now) // it fails only if Moment does
			last, err := parse.Moment(text, l.Now)
			if err != nil || at.Before(first) || at.After(last) {
				t.Errorf("%q is %v to %v, which lacks %v: %v", text, first, last, at, err)
			}
		}
		for _, text := range []string{l.Ago(at), quantity.Ago(age)} {
			if last, err := parse.Moment(text, l.Now); err != nil || at.After(last) {
				t.Errorf("%q is %v, which precedes %v: %v", text, last, at, err)
			}
		}
	}
}
