package parse

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
)

var (
	errClock     = errors.New("use a time of day such as 22:00 or 10pm")
	clockPattern = regexp.MustCompile(`^(\d{1,2})(?:[:.](\d\d)(?::00)?)? ?(?:([ap])\.?m\.?)?$`)
)

// Clock parses a time of day and returns the minutes since midnight. 24:00 is 0.
func Clock(text string) (int, error) {
	text = strings.NewReplacer("midnight", "0:00", "noon", "12:00").Replace(Normalize(text))
	m := clockPattern.FindStringSubmatch(text)
	if m == nil {
		return 0, errClock
	}
	hour, _ := strconv.Atoi(m[1]) // the pattern admits only digits
	minute, _ := strconv.Atoi("0" + m[2])
	if half := m[3]; half != "" {
		if hour < 1 || hour > 12 {
			return 0, errClock
		}
		hour %= 12
		if half == "p" {
			hour += 12
		}
	}
	if minute > 59 || hour*60+minute > 24*60 {
		return 0, errClock
	}
	return hour%24*60 + minute, nil
}
