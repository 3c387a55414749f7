package parse

import (
	"errors"
	"math"
	"regexp"
	"strings"
	"time"
)

// Lengths of the calendar units in a duration.
const (
	Day   = 24 * time.Hour
	Week  = 7 * Day
	Month = 30 * Day
	Year  = 365 * Day
)

var errDuration = errors.New("use a duration such as 30s, 15m, 24h or 7d")

// TimeUnit returns the length of a unit, given its lower-case name or abbreviation, or 0.
func TimeUnit(name string) time.Duration {
	switch name {
	case "ns":
		return time.Nanosecond
	case "us", "µs", "μs":
		return time.Microsecond
	case "ms":
		return time.Millisecond
	case "s", "sec", "secs", "second", "seconds":
		return time.Second
	case "m", "min", "mins", "minute", "minutes":
		return time.Minute
	case "h", "hr", "hrs", "hour", "hours", "hourly":
		return time.Hour
	case "d", "day", "days", "daily":
		return Day
	case "w", "wk", "week", "weeks", "weekly":
		return Week
	case "mo", "month", "months", "monthly":
		return Month
	case "y", "yr", "year", "years", "yearly":
		return Year
	}
	return 0
}

var (
	durationTerm = regexp.MustCompile(`^(` + number + `) ?(\pL*),? ?(?:and )?`)
	capitalM     = regexp.MustCompile(`^(?:` + number + `) ?M$`)
)

// Duration parses text such as "300", "5 min", "1h30m", "2 weeks" or "daily". A number without a
// unit is in seconds.
func Duration(text string) (time.Duration, error) {
	if capitalM.MatchString(normalizeSpacing(text)) {
		return 0, errors.New("the unit M could mean minutes or months; use min or months")
	}
	rest := strings.TrimPrefix(strings.TrimPrefix(Normalize(text), "every "), "+")
	if rest == "" || len(rest) > maxInput {
		return 0, errDuration
	}
	if unit := TimeUnit(rest); unit > 0 && len(rest) >= len("day") {
		return unit, nil
	}
	var total, unit time.Duration
	for rest != "" {
		term := durationTerm.FindStringSubmatch(rest)
		if term == nil {
			return 0, errDuration
		}
		rest = rest[len(term[0]):]
		// "1h30" is refused, because its writer does not mean seconds.
		bareSeconds := term[2] == "" && rest == "" && (unit == 0 || unit == Day)
		unit = TimeUnit(term[2])
		if bareSeconds {
			unit = time.Second
		}
		if unit == 0 {
			return 0, errDuration
		}
		n, err := multiply(term[1], int64(unit))
		if err != nil {
			return 0, err
		}
		if n > math.MaxInt64-int64(total) {
			return 0, errTooLarge
		}
		total += time.Duration(n)
	}
	return total, nil
}
