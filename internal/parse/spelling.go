package parse

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const (
	monthName   = `(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*`
	weekdayName = `(?:mon|tues?|wed(?:nes)?|thu(?:rs?)?|fri|sat(?:ur)?|sun)(?:day)?`
	timeOfDay   = `\d\d?:\d\d(?::\d\d)?(?: ?[ap]m)?|\d\d? ?[ap]m|noon`
	dayFirst    = `today|yesterday|last |` + weekdayName + `|` + monthName + `|\d`
)

// respellings lead, in this order, to the form DAY [CLOCK] [ZONE].
var respellings = []struct {
	from *regexp.Regexp
	to   string
}{
	{regexp.MustCompile(`^@gmt-([\d.]{10})-(\d\d)\.(\d\d)\.(\d\d)$`), "$1 $2:$3:$4 utc"}, // Samba's previous versions
	{regexp.MustCompile(`(\d)(?:st|nd|rd|th)\b(?: of)?`), "$1"},
	{regexp.MustCompile(`^(?:at )?(` + timeOfDay + `),? (?:on )?((?:` + dayFirst + `).*)$`), "$2 $1"},
	{regexp.MustCompile(`^(\d\d?)\.?[ -](` + monthName + `)[.,]?[ -](\d{4})`), "$1 $2 $3"},
	{regexp.MustCompile(`^(` + weekdayName + `,? )?(` + monthName + `)\.? (\d\d?)\b,?`), "$1$3 $2"},
	{regexp.MustCompile(`(\d ` + monthName + `) (\d\d?:.*) (\d{4})$`), "$1 $3 $2"}, // date(1)
	{regexp.MustCompile(`^(\d{4})[/.](\d\d?)[/.](\d\d?)\b`), "$1-$2-$3"},
	{regexp.MustCompile(`^(\d\d?)\. ?(\d\d?)\. ?(\d{4})\b`), "$3-$2-$1"},
	{regexp.MustCompile(`(-\d\d[t ]\d\d:[\d:.]+)z$`), "$1 utc"},
	{regexp.MustCompile(`(-\d\d[t ]\d\d:[\d:.]+)([+-]\d\d(?::?\d\d)?)$`), "$1 $2"},
}

var (
	unorderedDate  = regexp.MustCompile(`^(\d\d?)[/-](\d\d?)[/-](\d{4})\b`)
	shortDate      = regexp.MustCompile(`^\d\d?([/-]\d\d?|[/.-]\d\d?[/.-](\d\d)?)($|[ ,])`)
	leadingWeekday = regexp.MustCompile(`^(last )?(` + weekdayName + `)(?:$|,? )`)
	namedZone      = regexp.MustCompile(`(?:\d|[ap]m) ([a-z]{2,4}t)$`)
	vaguePeriod    = regexp.MustCompile(`^(last|this) (night|week|month|year)$|(morning|afternoon|evening)$`)
)

// respell converts the usual ways to write a date to one that cutDay reads. text is normalised.
func respell(text string, now time.Time) (string, error) {
	for _, r := range respellings {
		text = r.from.ReplaceAllString(text, r.to)
	}
	if m := leadingWeekday.FindStringSubmatch(text); m != nil {
		return resolveWeekday(m[2], m[1] != "", text[len(m[0]):], now)
	}
	m := unorderedDate.FindStringSubmatch(text)
	if m == nil {
		return text, nil
	}
	first, _ := strconv.Atoi(m[1]) // the pattern admits only digits
	second, _ := strconv.Atoi(m[2])
	date := func(month, day int) string { return fmt.Sprintf("%s-%02d-%02d", m[3], month, day) }
	if first != second && max(first, second) <= 12 {
		return "", fmt.Errorf("the order of day and month is ambiguous; write %s or %s", date(second, first), date(first, second))
	}
	return date(min(first, second), max(first, second)) + text[len(m[0]):], nil
}

// resolveWeekday returns rest with a leading date: its own, or else that of the last such weekday.
func resolveWeekday(name string, saysLast bool, rest string, now time.Time) (string, error) {
	isNamed := func(day time.Time) bool { return strings.EqualFold(day.Weekday().String()[:3], name[:3]) }
	if day, _, hasDate := cutDay(rest, now); hasDate {
		if !isNamed(day) {
			return "", fmt.Errorf("the weekday does not fit, because %s is a %s", day.Format(time.DateOnly), day.Weekday())
		}
		return rest, nil
	}
	if isNamed(now) && !saysLast {
		return "", fmt.Errorf(`the day is ambiguous, because today is a %[1]s; write today or "last %[1]s"`, now.Weekday())
	}
	day := noon(now.Year(), now, now).AddDate(0, 0, -1)
	for !isNamed(day) {
		day = day.AddDate(0, 0, -1)
	}
	return strings.TrimSpace(day.Format(time.DateOnly) + " " + rest), nil
}

// whyNoMoment explains why the result of respell is no time.
func whyNoMoment(text string) error {
	switch {
	case shortDate.MatchString(text):
		return errors.New("the order of day, month and year is ambiguous without a four-digit year; write a date such as 2026-12-22")
	case vaguePeriod.MatchString(text):
		return errors.New(`a period is ambiguous; name a day or a time, such as "7 days ago" or "yesterday 18:00"`)
	case strings.Contains(text, ":") && namedZone.MatchString(text):
		return errors.New("the abbreviation of another time zone is ambiguous; write UTC or an offset such as -05:00")
	}
	return errMoment
}
