package main

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/plan"
)

// invalidValue returns a usage error for a flag value. form describes the expected syntax.
func invalidValue(flag, text, form string) error {
	return control.Usage("cannot read %s %q.", flag, text).Fact("give %s", form)
}

// readEvery parses an interval such as 300, 300s, 5m or 1h, and returns seconds.
func readEvery(_, text string) (int64, error) {
	d, ok := parseDuration(text)
	seconds := int64(d / time.Second)
	switch {
	case !ok || d%time.Second != 0:
		return 0, fail.BadInterval(text)
	case seconds < control.LeastEverySeconds:
		return 0, fail.IntervalTooShort(seconds)
	}
	return seconds, nil
}

// readDuration reads 30, 30s, 15m, 24h, 7d.
func readDuration(flag, text string) (time.Duration, error) {
	d, ok := parseDuration(text)
	if !ok || d <= 0 {
		return 0, invalidValue(flag, text, "a duration (30s, 15m, 24h, 7d)")
	}
	return d, nil
}

// readSecondsOrOff parses a duration and returns seconds. "off" is 0.
func readSecondsOrOff(flag, text string) (int64, error) {
	if text == off {
		return 0, nil
	}
	d, err := readDuration(flag, text)
	return int64(d / time.Second), err
}

// parseDuration reads a number of seconds, or numbers with the units ms, s, m,
// h and d, largest first.
func parseDuration(text string) (time.Duration, bool) {
	if n, err := strconv.ParseUint(text, 10, 32); err == nil {
		return time.Duration(n) * time.Second, true
	}
	days, rest, hasDays := strings.Cut(text, "d")
	if !hasDays {
		d, err := time.ParseDuration(text)
		return d, err == nil && d >= 0
	}
	n, err := strconv.ParseUint(days, 10, 16) // 65535 days are 180 years
	more, ok := time.Duration(0), rest == ""
	if !ok {
		more, ok = parseDuration(rest)
	}
	return time.Duration(n)*24*time.Hour + more, err == nil && ok && more < 24*time.Hour
}

// readSize reads a number of bytes such as 2T, 1.5G, 500MB.
func readSize(flag, text string) (int64, error) {
	n, ok := parseSize(text)
	if !ok {
		return 0, invalidValue(flag, text, "a size: 500G, 1.5T (powers of 1024), 500GB, 2TB (powers of 1000)")
	}
	return n, nil
}

// sizes maps size suffixes to bytes.
var sizes = map[string]float64{
	"": 1, "B": 1, "K": 1 << 10, "M": 1 << 20, "G": 1 << 30, "T": 1 << 40,
	"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40, "KB": 1e3, "MB": 1e6, "GB": 1e9, "TB": 1e12,
}

// parseSize reads a positive integer or decimal with one of sizes.
func parseSize(text string) (int64, bool) {
	digits := strings.TrimRight(text, "KMGTiB")
	n, err := strconv.ParseFloat(digits, 64)
	n *= sizes[text[len(digits):]]
	return int64(n), err == nil && strings.Trim(digits, "0123456789.") == "" && n >= 1 && n < math.MaxInt64
}

// off is the flag value that removes a limit or window.
const off = "off"

// readRate parses a limit in bytes per second, such as 5M or 500KB. "off" is 0.
func readRate(what, text string) (int64, error) {
	if text == off {
		return 0, nil
	}
	n, ok := parseSize(strings.TrimSuffix(text, "/s"))
	if !ok || n < control.LeastRate {
		return 0, fail.BadRate(what, text)
	}
	return n, nil
}

// hours is a daily time window with a rate limit for other times. The zero value allows any time.
type hours struct {
	window  string
	outside int64 // bytes per second; 0: no run outside of the window
}

// readHours reads 22:00-06:00, 22:00-06:00,outside=2M, or off.
func readHours(_, text string) (h hours, err error) {
	if text == off {
		return h, nil
	}
	window, outside, slower := strings.Cut(text, ",outside=")
	w, wrong := plan.ParseWindow(window)
	if wrong != nil {
		why := wrong.Error()
		return h, fail.BadWindow(text, why[strings.LastIndex(why, `": `)+len(`": `):])
	}
	h.window = w.String()
	if slower && outside == off {
		return h, fail.BadRate("outside", outside)
	}
	if slower {
		h.outside, err = readRate("outside", outside)
	}
	return h, err
}

// readCount parses a positive decimal integer. A leading zero does not mean octal.
func readCount(flag, text string) (int64, error) {
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil || n == 0 {
		return 0, invalidValue(flag, text, "a number, at least 1")
	}
	return int64(n), nil
}

// readKeep validates a retention policy.
func readKeep(flag, text string) (string, error) {
	if _, err := plan.ParseKeep(text); err != nil {
		return "", invalidValue(flag, text, "a number of at least 1, or any of last=24,hourly=24,daily=7,weekly=4,monthly=12")
	}
	return text, nil
}

// readUnits reads iec, si or bytes.
func readUnits(flag, text string) (control.Units, error) {
	i := slices.Index([]string{control.IEC: "iec", control.SI: "si", control.Bytes: "bytes"}, text)
	if i < 0 {
		return 0, invalidValue(flag, text, "iec, si or bytes")
	}
	return control.Units(i), nil
}
