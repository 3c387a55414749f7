package alert

import (
	"net/http"
	"testing"
	"time"
)

func TestParseRetryAfter(t *testing.T) {
	now := time.Date(2026, 11, 23, 3, 0, 0, 0, time.UTC)
	for header, want := range map[string]time.Duration{
		"2":     2 * time.Second,
		"1.5":   1500 * time.Millisecond,
		"0":     minRetryAfter,
		"-5":    minRetryAfter,
		"86400": maxRetryAfter,
		"1e300": maxRetryAfter,
		"NaN":   0,
		"soon":  0,
		"":      0,

		now.Add(time.Minute).Format(http.TimeFormat):  time.Minute,
		now.AddDate(5, 0, 0).Format(http.TimeFormat):  maxRetryAfter,
		now.AddDate(-5, 0, 0).Format(http.TimeFormat): minRetryAfter,
	} {
		if got := parseRetryAfter(header, now); got != want {
			t.Errorf("parseRetryAfter(%q) = %v, want %v", header, got, want)
		}
	}
}
