package parse

import (
	"strings"
	"testing"
	"time"
)

func check[T comparable](t *testing.T, parse func(string) (T, error), valid map[string]T, invalid ...string) {
	t.Helper()
	for text, want := range valid {
		if got, err := parse(text); err != nil || got != want {
			t.Errorf("%q = %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range append(invalid, "", " ", "x", "-1", "1e3", "0x10", "NaN", strings.Repeat("9", 1<<16)) {
		if got, err := parse(text); err == nil {
			t.Errorf("%.20q = %v; want an error", text, got)
		}
	}
}

func TestDuration_Forms(t *testing.T) {
	check(t, Duration, map[string]time.Duration{
		"300": 5 * time.Minute, "0300": 5 * time.Minute, "300 s": 5 * time.Minute, "5 min": 5 * time.Minute,
		"5min": 5 * time.Minute, "5\u00a0Minutes": 5 * time.Minute, "6m": 6 * time.Minute, "+5m": 5 * time.Minute,
		"1h30m": 90 * time.Minute, "1,5 h": 90 * time.Minute, "1 hour and 30 minutes": 90 * time.Minute,
		"1D": Day, "1w": Week, "daily": Day, "every hour": time.Hour, "30 days": Month, "every 30d": Month,
		"6 months": 6 * Month, "1y": Year, "1d30": Day + 30*time.Second, "500ms": 500 * time.Millisecond, "0": 0,
	}, "d", "6M", "1h30", "1 000", "1,500s", "5 parsecs", "999999d", "200y200y")
}

func TestSize_Forms(t *testing.T) {
	check(t, Size, map[string]int64{
		"500": 500, "010": 10, "4096B": 4096, "2T": 2 << 40, "1,5T": 3 << 39, "1.5 TB": 15e11, "2tb": 2e12, "2t": 2 << 40,
		"1.0 KiB": 1024, "1 kB": 1000, "5Gi": 5 << 30, "5.G": 5 << 30, ".5K": 512, "0,500K": 512, "12 bytes": 12,
	}, "1,500G", "1X", "1GG", "1iB", "T", "1.5.5G", "9999999999T")
}

func TestRate_Forms(t *testing.T) {
	check(t, Rate, map[string]int64{
		"5000": 5000, "10 MB/s": 10e6, "10MB/s": 10e6, "10m": 10 << 20, "10 MiB/s": 10 << 20, "10 mib/s": 10 << 20,
		"100Mbit/s": 12.5e6, "100 Mbps": 12.5e6, "10 MBps": 10e6, "0,5M": 1 << 19, "500K/s": 500 << 10,
	}, "10 Mb/s", "10mb", "10 MBPS", "10M/h")
}

func TestClock_Forms(t *testing.T) {
	check(t, Clock, map[string]int{
		"22:00": 1320, "10pm": 1320, "10:30 P.M.": 1350, "6:00": 360, "6": 360, "24:00": 0, "12am": 0, "12pm": 720, "noon": 720,
	}, "24:01", "25:00", "13pm", "6:60", "6:0")
}

func TestSwitch_Forms(t *testing.T) {
	check(t, Switch, map[string]bool{"ON": true, "true": true, " Off ": false, "no": false}, "maybe")
}

func TestMoment_Forms(t *testing.T) {
	now := time.Date(2026, 12, 25, 9, 30, 0, 0, time.FixedZone("CET", 3600))
	moment := func(text string) (string, error) {
		at, err := Moment(text, now)
		return at.In(now.Location()).Format(time.DateTime), err
	}
	check(t, moment, map[string]string{
		"latest":               "9999-12-31 01:00:00",
		"2026-12-22":           "2026-12-22 23:59:59",
		"2026-12-22 14:00":     "2026-12-22 14:00:59",
		"2026-12-22T14:00":     "2026-12-22 14:00:59",
		"2026-12-22 14:00:07":  "2026-12-22 14:00:07",
		"2026-12-22T14:00:07Z": "2026-12-22 15:00:07",
		"20261222T140007Z":     "2026-12-22 15:00:07",
		"20261222T140007.250Z": "2026-12-22 15:00:07",
		"Yesterday":            "2026-12-24 23:59:59",
		"yesterday at 2pm":     "2026-12-24 14:00:59",
		"3 days ago":           "2026-12-22 23:59:59",
		"a week ago":           "2026-12-18 23:59:59",
		"24 hours ago":         "2026-12-24 09:30:00",
		"08:15":                "2026-12-25 08:15:59",

		"2026-12-22 14:00 CET":    "2026-12-22 14:00:59",
		"2026-12-22 14:00:07 UTC": "2026-12-22 15:00:07",
		"2026-12-22 14:00 +03":    "2026-12-22 12:00:59",
		"22 Dec, 14:00":           "2026-12-22 14:00:59",
		"22 Dec at 14:00:07":      "2026-12-22 14:00:07",
		"25 December":             "2026-12-25 23:59:59",
		"26 Dec":                  "2025-12-26 23:59:59",
		"29 Feb":                  "2024-02-29 23:59:59",
		"3 Mar 2024 at 02:05":     "2024-03-03 02:05:59",
		"Feb 2026":                "2026-02-28 23:59:59",
		"08:15:07":                "2026-12-25 08:15:07",
		"2m04s ago":               "2026-12-25 09:27:56",
		"1d04h ago":               "2026-12-24 05:30:00",
	}, "2026-12-22 14:00 EST", "30 Feb", "22 Dez", "2026-13-01", "12/11/2026", "3 ago", "20", "20261222")
}
