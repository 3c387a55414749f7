package parse

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

var (
	errMoment = errors.New(`use a snapshot name or a time such as latest, 2026-12-22, "2026-12-22 14:00", yesterday or "3 days ago"`)
	errOrder  = errors.New("the order of day and month is ambiguous; write a date such as 2026-12-22")
	errZone   = errors.New("the abbreviation of another time zone is ambiguous; write UTC or an offset such as -05:00")

	unorderedDate = regexp.MustCompile(`^\d\d?/\d`)
	namedZone     = regexp.MustCompile(`:\d\d( [ap]m)? [a-z]{2,4}t\b`)
)

// layout is a format for [time.ParseInLocation], with the length of the period that its last field denotes.
type layout struct {
	format string
	unit   time.Duration
}

var (
	// stamps are the names of snapshots and the forms of ISO 8601.
	stamps = []layout{
		{"20060102T150405Z07:00", time.Second},
		{time.RFC3339, time.Second},
		{"2006-01-02 15:04:05Z07:00", time.Second},
		{"2006-01-02T15:04:05", time.Second},
		{"2006-01-02T15:04Z07:00", time.Minute},
		{"2006-01-02T15:04", time.Minute},
	}
	clocks = []layout{
		{"", Day},
		{"15:04:05", time.Second},
		{"3:04:05 pm", time.Second},
		{"15:04", time.Minute},
		{"3:04 pm", time.Minute},
		{"3:04pm", time.Minute},
		{"3 pm", time.Minute},
		{"3pm", time.Minute},
	}
	// days have %s in the place of the time of day. date(1) prints the year last.
	days = []string{
		"2006-1-2 %s", "2.1.2006 %s", "2 Jan %s", "Jan 2 %s", "2 Jan 2006 %s", "Jan 2 2006 %s", "2 Jan %s 2006", "Jan 2 %s 2006",
		"2 January %s", "January 2 %s", "2 January 2006 %s", "January 2 2006 %s",
	}
)

// endOfTime is later than any snapshot, even one from a clock that was ahead.
var endOfTime = time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC)

// IsLatest reports whether text asks for the newest snapshot, whatever its time.
func IsLatest(text string) bool {
	text = Normalize(text)
	return text == "latest" || text == "newest" || text == "now"
}

// Moment returns the last instant that text denotes in the time zone of now. The newest snapshot
// that is not after that instant is the one meant. A date, "yesterday" and "3 days ago" denote a whole
// day, and "14:00" a whole minute.
func Moment(text string, now time.Time) (time.Time, error) {
	if IsLatest(text) {
		return endOfTime, nil
	}
	p, err := periodOf(text, now)
	return p.last, err
}

// Since is like Moment, but returns the start of a day, minute or second. It also takes an age without "ago", such as 2h.
func Since(text string, now time.Time) (time.Time, error) {
	p, err := periodOf(text, now)
	if errors.Is(err, errMoment) {
		return ago(Normalize(text), now)
	}
	return p.first, err
}

// period is the first and the last instant that a text denotes.
type period struct{ first, last time.Time }

// periodFrom returns the second or minute that begins at t, or its day. A fraction of a second is exact.
func periodFrom(t time.Time, unit time.Duration) period {
	switch {
	case unit == Day:
		return period{endOfDay(t.AddDate(0, 0, -1)).Add(1), endOfDay(t)}
	case t.Nanosecond() != 0:
		return period{t, t}
	}
	return period{t, t.Add(unit - 1)}
}

func periodOf(text string, now time.Time) (period, error) {
	if len(text) > maxInput {
		return period{}, errMoment
	}
	text = Normalize(text)
	if text == "just now" {
		return period{now.Add(-time.Minute), now}, nil
	}
	if age, ok := strings.CutSuffix(text, " ago"); ok {
		t, err := ago(age, now)
		return period{t, t}, err
	}
	if digits, isUnix := strings.CutPrefix(text, "@"); isUnix {
		seconds, err := strconv.ParseUint(digits, 10, 33)
		if err != nil {
			return period{}, errMoment
		}
		return periodFrom(time.Unix(int64(seconds), 0), time.Second), nil
	}
	words := slices.DeleteFunc(strings.Fields(strings.ReplaceAll(text, ", ", " ")), func(word string) bool { return word == "at" })
	words, now = cutZone(words, now)
	if p, ok := calendarPeriod(words, now); ok {
		return p, nil
	}
	switch {
	case unorderedDate.MatchString(text):
		return period{}, errOrder
	case namedZone.MatchString(strings.Join(words, " ")):
		return period{}, errZone
	}
	return period{}, errMoment
}

// calendarPeriod reads a stamp, a month, or a day with an optional time.
func calendarPeriod(words []string, now time.Time) (period, bool) {
	text := strings.Join(words, " ")
	for _, stamp := range stamps {
		if t, err := time.ParseInLocation(stamp.format, strings.ToUpper(text), now.Location()); err == nil {
			return periodFrom(t, stamp.unit), true
		}
	}
	for _, month := range []string{"Jan 2006", "January 2006"} {
		if first, err := time.ParseInLocation(month, text, now.Location()); err == nil {
			return period{first, endOfDay(first.AddDate(0, 1, -1))}, true
		}
	}
	if len(words) == 0 {
		return period{}, false
	}
	if weekday, isNamed := weekdayOf(words[0]); isNamed { // as date(1) prints it
		p, ok := dayAndClock(strings.Join(words[1:], " "), now)
		return p, ok && p.first.Weekday() == weekday
	}
	if p, ok := dayAndClock(text, now); ok {
		return p, true
	}
	day, clock := cutRelativeDay(words, now)
	return dayAndClock(strings.TrimSpace(day.Format(time.DateOnly)+" "+strings.Join(clock, " ")), now)
}

// dayAndClock tries each combination of days and clocks. A date without a year is today or earlier.
func dayAndClock(text string, now time.Time) (period, bool) {
	for _, day := range days {
		for _, clock := range clocks {
			read, err := time.Parse(normalizeSpacing(strings.Replace(day, "%s", clock.format, 1)), text)
			if err != nil {
				continue
			}
			if clock.unit == Day {
				read = read.Add(12 * time.Hour) // some zones skip midnight
			}
			in := func(year int) time.Time {
				return time.Date(year, read.Month(), read.Day(), read.Hour(), read.Minute(), read.Second(), read.Nanosecond(), now.Location())
			}
			if read.Year() != 0 {
				return periodFrom(in(read.Year()), clock.unit), true
			}
			year := now.Year()
			for in(year).Month() != read.Month() || in(year).After(endOfDay(now)) { // 29 February may not exist
				year--
			}
			return periodFrom(in(year), clock.unit), true
		}
	}
	return period{}, false
}

// cutRelativeDay removes a leading day such as "yesterday" or "last monday". Without one, the day is today.
func cutRelativeDay(words []string, now time.Time) (day time.Time, rest []string) {
	if offset := slices.Index([]string{"yesterday", "today", "tomorrow"}, words[0]); offset >= 0 {
		return now.AddDate(0, 0, offset-1), words[1:]
	}
	if len(words) > 1 && words[0] == "last" {
		if weekday, isNamed := weekdayOf(words[1]); isNamed {
			daysSince := int(now.Weekday()-weekday+6)%7 + 1
			return now.AddDate(0, 0, -daysSince), words[2:]
		}
	}
	return now, words
}

func weekdayOf(word string) (time.Weekday, bool) {
	for day := range time.Weekday(7) {
		if strings.EqualFold(word, day.String()) || strings.EqualFold(word, day.String()[:3]) {
			return day, true
		}
	}
	return 0, false
}

// cutZone removes a time zone from words, and returns now in that zone. Besides UTC and offsets, it knows only the
// abbreviations of the zone of now. Package time would take any other for UTC.
func cutZone(words []string, now time.Time) ([]string, time.Time) {
	for i, word := range words {
		if zone := zoneNamed(word, now); zone != nil {
			return slices.Delete(words, i, i+1), now.In(zone)
		}
	}
	return words, now
}

func zoneNamed(name string, now time.Time) *time.Location {
	if name == "utc" || name == "gmt" {
		return time.UTC
	}
	for _, format := range []string{"-07", "-0700", "-07:00"} {
		if zoned, err := time.Parse(format, name); err == nil {
			return time.FixedZone(zoned.Zone())
		}
	}
	for months := range 12 { // both summer and winter time
		if own, offset := now.AddDate(0, -months, 0).Zone(); strings.EqualFold(own, name) {
			return time.FixedZone(own, offset)
		}
	}
	return nil
}

func ago(age string, now time.Time) (time.Time, error) {
	for _, article := range []string{"a ", "an "} {
		age = strings.TrimPrefix(age, article)
	}
	d, err := Duration(age)
	if err != nil || IsBare(age) {
		return time.Time{}, errMoment
	}
	if unit := TimeUnit(strings.TrimLeft(age, "0123456789 ")); unit >= Day {
		return endOfDay(now.AddDate(0, 0, -int(d/Day))), nil
	}
	return now.Add(-d), nil
}

func endOfDay(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), 23, 59, 59, int(time.Second-1), t.Location())
}
