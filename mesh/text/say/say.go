// Package say formats responses of the local API as text, so that the command line, the web UI and alerts use
// the same wording. The text has no colours or layout.
package say

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"btrmesh/internal/bandwidth"
	"btrmesh/internal/quantity"
)

// Unknown stands for a value that is not known.
const Unknown = "-"

// Style selects size units and a time zone. The zero value uses powers of 1024 and UTC.
type Style struct {
	Units quantity.Units
	Zone  *time.Location // nil: UTC
	Self  string         // the appliance that has answered, whose vaults need only their names; empty without a daemon
}

// Local returns t in the zone of the style.
func (s Style) Local(t time.Time) time.Time { return t.In(cmp.Or(s.Zone, time.UTC)) }

// Day formats t as "2026-11-23".
func (s Style) Day(t time.Time) string { return s.Local(t).Format(time.DateOnly) }

// Moment formats t as "2026-11-23 10:00:00".
func (s Style) Moment(t time.Time) string { return s.Local(t).Format(time.DateTime) }

// Limit formats a bandwidth limit as "5.0 MiB/s", or "off" for nil.
func (s Style) Limit(bytesPerSecond *int64) string {
	if bytesPerSecond == nil {
		return s.Units.Limit(0)
	}
	return s.Units.Limit(*bytesPerSecond)
}

// PlaceLimit formats the bandwidth limit of a place, with its hours.
func (s Style) PlaceLimit(limit bandwidth.Limit) string { return limit.Format(s.Units.Limit) }

// Size inserts a size into format, such as " (quota %s)". It returns "" for nil.
func (s Style) Size(format string, bytes *int64) string {
	if bytes == nil {
		return ""
	}
	return fmt.Sprintf(format, s.Units.Size(*bytes))
}

// Lasting formats seconds as a duration such as "2m04s". It returns Unknown for nil.
func Lasting(seconds *float64) string {
	if seconds == nil {
		return Unknown
	}
	return quantity.Duration(quantity.Seconds(*seconds))
}

// Offset formats how far another clock is ahead of ours: "+0.31s".
func Offset(seconds float64) string { return fmt.Sprintf("%+.2fs", seconds) }

// Prefixed returns prefix+text, or "" if text is empty.
func Prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

// Tally formats a total with a breakdown by state: "3 tasks: 1 ok, 2 late", or "no tasks".
func Tally(n int, noun string, words []string) string {
	if n == 0 {
		return "no " + noun + "s"
	}
	return quantity.Count(int64(n), noun) + Prefixed(": ", Counts(words))
}

// Counts counts each word, in order of first appearance: "1 ok, 2 late".
func Counts(words []string) string {
	counts := map[string]int{}
	var order []string
	for _, word := range words {
		if counts[word] == 0 {
			order = append(order, word)
		}
		counts[word]++
	}
	for i, word := range order {
		order[i] = fmt.Sprintf("%d %s", counts[word], word)
	}
	return strings.Join(order, ", ")
}

// Capital capitalises an ASCII label.
func Capital(label string) string {
	if label == "" {
		return ""
	}
	return strings.ToUpper(label[:1]) + label[1:]
}
