package input

import (
	"regexp"
	"strings"

	"btrmesh/internal/bandwidth"
	"btrmesh/internal/parse"
	"btrmesh/mesh/core/plan"
)

var (
	elseSeparator = regexp.MustCompile(`(?i)[,;]?\s+(?:else|otherwise)\s+`)
	startOfHours  = regexp.MustCompile(`(?i)\s(?:on\s|during\s|from\s|mon|tue|wed|thu|fri|sat|sun|week|\d[\d:.]*(?:[ap]m)?\s?[-–])`)
	daysAndWindow = regexp.MustCompile(`^(?:on )?(\D*?),? ?(?:during |from )?(\d.*)?$`)
)

// Limit parses the bandwidth limit of a place: a rate or off, or a text such as "1M on mon-fri 08:00-18:00, else 5M". The days,
// the times or the second rate may be omitted.
func Limit(field, text string) (bandwidth.Limit, error) {
	const example = `give a rate and its hours, as in "1M on mon-fri 08:00-18:00, else 5M"`
	parts := elseSeparator.Split(strings.TrimSpace(text), 2)
	start := startOfHours.FindStringIndex(parts[0])
	if start == nil && len(parts) > 1 {
		return bandwidth.Limit{}, Invalid(field, text, example)
	}
	if start == nil {
		rate, err := Rate(field, text)
		return bandwidth.Limit{BytesPerSecond: rate}, err
	}
	when := daysAndWindow.FindStringSubmatch(parse.Normalize(parts[0][start[0]:]))
	if when == nil {
		return bandwidth.Limit{}, Invalid(field, text, example)
	}
	hours, err := parseHours(when[1], when[2])
	if err != nil {
		return bandwidth.Limit{}, Invalid(field, text, example)
	}
	rate, err := Rate(field, parts[0][:start[0]])
	if err != nil {
		return bandwidth.Limit{}, err
	}
	if len(parts) > 1 {
		if hours.ElseBytesPerSecond, err = Rate(field, parts[1]); err != nil {
			return bandwidth.Limit{}, err
		}
	}
	return bandwidth.Limit{BytesPerSecond: rate, Hours: hours}.Normal(), nil
}

// parseHours reads weekdays and a range of times, of which one may be empty.
func parseHours(days, window string) (hours bandwidth.Hours, err error) {
	if days != "" {
		if hours.Days, err = bandwidth.ParseDays(days); err != nil || window == "" {
			return hours, err
		}
	}
	times, err := plan.ParseWindow(window)
	hours.BeginMinute = times.Begin
	hours.EndMinute = times.End
	return hours, err
}

// LimitText formats a limit without rounding, for a field that Limit reads again.
func LimitText(limit bandwidth.Limit) string { return limit.Format(RateText) }
