package parse

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	errClock  = errors.New("use a time of day such as 22:00 or 10pm")
	errMoment = errors.New(`use a snapshot name or a time such as latest, 2026-12-22, "2026-12-22 14:00", yesterday or "3 days ago"`)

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
	_, last, err := period(text, now)
	return last, err
}

// Since is like Moment, but returns the start of a day, minute or second. It also takes an age without "ago", such as 2h.
func Since(text string, now time.Time) (time.Time, error) {
	first, _, err := period(text, now)
	if errors.Is(err, errMoment) {
		return ago(Normalize(text), now)
	}
	return first, err
}

// period returns the first and the last instant that a text denotes.
func period(text string, now time.Time) (first, last time.Time, err error) {
	text = Normalize(text)
	if len(text) > maxInput {
		return time.Time{}, time.Time{}, errMoment
	}
	if text == "just now" {
		return now.Add(-time.Minute), now, nil
	}
	if age, ok := strings.CutSuffix(text, " ago"); ok {
		t, err := ago(age, now)
		return t, t, err
	}
	if digits, isUnix := strings.CutPrefix(text, "@"); isUnix {
		if seconds, err := strconv.ParseUint(digits, 10, 33); err == nil {
			first = time.Unix(int64(seconds), 0)
			return first, first.Add(time.Second - 1), nil
		}
	}
	if text, err = respell(text, now); err != nil {
		return time.Time{}, time.Time{}, err
	}
	text, now = cutZone(text, now)
	if first, found := monthOf(text, now); found {
		return first, endOfDay(first.AddDate(0, 1, -1)), nil
	}
	for _, layout := range []string{"20060102T150405Z07:00", time.RFC3339, time.DateTime, "2006-01-02T15:04:05"} {
		t, err := time.ParseInLocation(layout, strings.ToUpper(text), now.Location())
		if err != nil {
			continue
		}
		if t.Nanosecond() == 0 {
			return t, t.Add(time.Second - 1), nil
		}
		return t, t, nil
	}
	day, clock, ok := cutDay(text, now)
	if ok && clock == "" {
		return endOfDay(day.AddDate(0, 0, -1)).Add(1), endOfDay(day), nil
	}
	for _, layout := range []string{time.TimeOnly, "3:04:05 pm"} {
		exact, err := time.Parse(layout, clock)
		if err != nil {
			continue
		}
		first = time.Date(day.Year(), day.Month(), day.Day(), exact.Hour(), exact.Minute(), exact.Second(), 0, now.Location())
		return first, first.Add(time.Second - 1), nil
	}
	minutes, err := Clock(clock)
	if err != nil || IsBare(clock) {
		return time.Time{}, time.Time{}, whyNoMoment(text)
	}
	if strings.HasPrefix(clock, "24") {
		return endOfDay(day), endOfDay(day), nil
	}
	first = time.Date(day.Year(), day.Month(), day.Day(), 0, minutes, 0, 0, now.Location())
	return first, first.Add(time.Minute - 1), nil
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
