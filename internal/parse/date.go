package parse

import (
	"regexp"
	"strings"
	"time"
)

var dayPattern = regexp.MustCompile(`^(today|yesterday|tomorrow|\d{4}-\d\d?-\d\d?|\d\d? [a-z]{3,9}(?: \d{4})?)(?:$|,? at |,? |t)`)

// cutDay removes a leading date from text. If there is none, it returns now, text and false.
func cutDay(text string, now time.Time) (day time.Time, rest string, found bool) {
	m := dayPattern.FindStringSubmatch(text)
	if m == nil {
		return now, text, false
	}
	rest = text[len(m[0]):]
	switch m[1] {
	case "today":
		return now, rest, true
	case "yesterday":
		return now.AddDate(0, 0, -1), rest, true
	case "tomorrow":
		return now.AddDate(0, 0, 1), rest, true
	}
	for _, layout := range []string{"2006-1-2", "2 Jan 2006", "2 January 2006"} {
		if date, err := time.Parse(layout, m[1]); err == nil {
			return noon(date.Year(), date, now), rest, true
		}
	}
	for _, layout := range []string{"2 Jan", "2 January"} {
		if date, err := time.Parse(layout, m[1]); err == nil {
			return lastOccurrence(date, now), rest, true
		}
	}
	return now, text, false
}

// noon returns a time on the day and month of date in the zone of now. Some zones skip midnight.
func noon(year int, date, now time.Time) time.Time {
	return time.Date(year, date.Month(), date.Day(), 12, 0, 0, 0, now.Location())
}

// lastOccurrence completes a date without a year, so that it is today or earlier.
func lastOccurrence(date, now time.Time) time.Time {
	for year := now.Year(); ; year-- {
		day := noon(year, date, now)
		exists := day.Day() == date.Day() // 29 February may not
		if exists && !day.After(endOfDay(now)) {
			return day
		}
	}
}

// monthOf returns the start of a month such as "dec 2026".
func monthOf(text string, now time.Time) (first time.Time, found bool) {
	for _, layout := range []string{"Jan 2006", "January 2006"} {
		if first, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return first, true
		}
	}
	return time.Time{}, false
}

// cutZone removes a final time zone from text, and returns now in that zone. Besides UTC and offsets, it knows only the
// abbreviations of the zone of now, because others are ambiguous.
func cutZone(text string, now time.Time) (string, time.Time) {
	at := strings.LastIndexByte(text, ' ')
	if at < 0 {
		return text, now
	}
	rest := text[:at]
	name := text[at+1:]
	if name == "utc" || name == "gmt" {
		return rest, now.UTC()
	}
	for _, layout := range []string{"-07", "-0700", "-07:00"} {
		if zoned, err := time.Parse(layout, name); err == nil {
			_, offset := zoned.Zone()
			return rest, now.In(time.FixedZone(name, offset))
		}
	}
	for months := range 12 { // both summer and winter time
		if own, offset := now.AddDate(0, -months, 0).Zone(); strings.EqualFold(own, name) {
			return rest, now.In(time.FixedZone(own, offset))
		}
	}
	return text, now
}
