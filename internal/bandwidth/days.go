package bandwidth

import (
	"errors"
	"slices"
	"strings"
	"time"
)

// Days is a set of weekdays. Its lowest bit is Monday. The values are stored.
type Days uint8

const everyDay Days = 1<<7 - 1

var (
	dayNames = []string{"monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"}
	dayWords = strings.NewReplacer(
		"weekdays", "mon-fri", "weekends", "sat-sun", " to ", "-", " - ", "-", " and ", ",", ", ", ",", " ", ",")

	errDays = errors.New("use weekdays such as mon-fri or mon,wed,sat")
)

// ParseDays reads a list of weekdays and ranges in lower case, such as "mon-fri" or "fri-mon,wed".
func ParseDays(text string) (Days, error) {
	var days Days
	for item := range strings.SplitSeq(dayWords.Replace(text), ",") {
		from, to, isRange := strings.Cut(item, "-")
		if !isRange {
			to = from
		}
		day, last := dayIndex(from), dayIndex(to)
		if day < 0 || last < 0 {
			return 0, errDays
		}
		for ; day != last; day = (day + 1) % 7 {
			days |= 1 << day
		}
		days |= 1 << last
	}
	return days, nil
}

// dayIndex returns 0 for Monday, or -1 for no weekday.
func dayIndex(word string) int {
	return slices.IndexFunc(dayNames, func(name string) bool { return word == name[:3] || word == name || word == name+"s" })
}

// has takes the empty set for every day.
func (d Days) has(day time.Weekday) bool { return d&everyDay == 0 || d&(1<<((day+6)%7)) != 0 }

// String formats d for ParseDays.
func (d Days) String() string {
	var items []string
	for first := 0; first < 7; first++ {
		if d&(1<<first) == 0 {
			continue
		}
		last := first
		for last < 6 && d&(1<<(last+1)) != 0 {
			last++
		}
		item := dayNames[first][:3]
		if last > first {
			item += "-" + dayNames[last][:3]
		}
		items = append(items, item)
		first = last
	}
	return strings.Join(items, ",")
}

// MarshalText implements [encoding.TextMarshaler].
func (d Days) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (d *Days) UnmarshalText(text []byte) (err error) {
	*d, err = ParseDays(string(text))
	return err
}
