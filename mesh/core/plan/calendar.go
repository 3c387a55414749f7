package plan

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/robfig/cron/v3"

	"btrmesh/internal/parse"
)

// Calendar is a cron schedule in wall-clock time. The zero value is no schedule.
type Calendar struct{ spec *cron.SpecSchedule }

// maxCalendarText limits the length of a cron expression, in bytes.
const maxCalendarText = 200

// leapYear starts the period in which a schedule is examined.
var leapYear = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// ParseCalendar reads a cron expression with five fields, or a name such as @daily.
func ParseCalendar(text string) (Calendar, error) {
	errSyntax := errors.New(`give minute, hour, day, month and weekday, as in "30 2 * * mon-fri"`)
	if len(text) > maxCalendarText || strings.Contains(text, "=") { // TZ= would override local time
		return Calendar{}, errSyntax
	}
	schedule, err := cron.ParseStandard(withSundayAsZero(parse.Normalize(text)))
	if err != nil {
		return Calendar{}, fmt.Errorf("%w; %w", err, errSyntax)
	}
	spec, ok := schedule.(*cron.SpecSchedule)
	if !ok {
		return Calendar{}, errSyntax
	}
	if spec.Next(leapYear).IsZero() {
		return Calendar{}, errors.New("that date never occurs")
	}
	return Calendar{spec}, nil
}

// withSundayAsZero rewrites Sunday as weekday 7 and as the end of a range, which the library does not allow.
func withSundayAsZero(text string) string {
	start := strings.LastIndexByte(text, ' ') + 1
	items := strings.Split(text[start:], ",")
	for i, item := range items {
		if item == "7" {
			items[i] = "0"
		} else if days, ok := daysUntilSunday(item); ok {
			items[i] = strings.Join(days, ",")
		}
	}
	return text[:start] + strings.Join(items, ",")
}

// daysUntilSunday lists the weekdays of a range such as sat-sun or 1-7/2. It returns false for any other text.
func daysUntilSunday(item string) (days []string, ok bool) {
	const sunday = 7
	span, stepText, hasStep := strings.Cut(item, "/")
	step, err := strconv.Atoi(stepText)
	if !hasStep {
		step, err = 1, nil
	}
	from, to, _ := strings.Cut(span, "-")
	first := slices.Index([]string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}, from)
	if number, err := strconv.Atoi(from); err == nil {
		first = number
	}
	endsWeek := to == "7" || to == "sun" && first > 0 // sun-sun is one day
	if err != nil || step < 1 || first < 0 || first > sunday || !endsWeek {
		return nil, false
	}
	for day := first; day <= sunday; day += min(step, sunday+1) {
		days = append(days, strconv.Itoa(day%sunday))
	}
	return days, true
}

// IsZero reports whether c is no schedule.
func (c Calendar) IsZero() bool { return c.spec == nil }

// Next returns the first scheduled time after t, in the time zone of t. A time that daylight saving
// skips is moved to the moment of the change, and one that it repeats occurs only the first time. A
// schedule for every hour keeps its rhythm instead.
func (c Calendar) Next(t time.Time) time.Time {
	const allHours = 1<<24 - 1
	if c.spec.Hour&allHours == allHours {
		return c.nextShown(t)
	}
	for wall := c.spec.Next(wallClock(t)); !wall.IsZero(); wall = c.spec.Next(wall) {
		if next := firstReaching(wall, t.Location()); next.After(t) {
			return next
		}
	}
	return time.Time{}
}

// nextShown returns the first instant after t at which the clocks show a scheduled time. It examines one
// UTC offset at a time, because the library skips a day that does not begin at midnight.
func (c Calendar) nextShown(t time.Time) time.Time {
	for from := t.Truncate(time.Second).Add(time.Second); ; {
		wall := c.spec.Next(wallClock(from).Add(-time.Second))
		if wall.IsZero() {
			return wall
		}
		next := from.Add(wall.Sub(wallClock(from)))
		_, offsetChanges := from.ZoneBounds()
		if !offsetChanges.IsZero() && !offsetChanges.After(from) { // as Go reports on the last day of a leap year
			offsetChanges = from.Add(time.Hour)
		}
		if offsetChanges.IsZero() || next.Before(offsetChanges) {
			return next
		}
		from = offsetChanges
	}
}

// wallClock returns the UTC time that has the same date and time of day as t.
func wallClock(t time.Time) time.Time {
	_, offset := t.Zone()
	return t.UTC().Add(time.Duration(offset) * time.Second)
}

// firstReaching returns the first instant at which the clocks of zone show wall or later.
func firstReaching(wall time.Time, zone *time.Location) time.Time {
	t := wall.Add(-24 * time.Hour).In(zone)
	for wallClock(t).Before(wall) {
		_, offsetChanges := t.ZoneBounds()
		next := t.Add(wall.Sub(wallClock(t)))
		if offsetChanges.After(t) && offsetChanges.Before(next) {
			next = offsetChanges
		}
		t = next
	}
	return t
}

// LongestGap returns the longest time between two scheduled times, ignoring daylight saving.
func (c Calendar) LongestGap() (longest time.Duration) {
	first := c.spec.Next(leapYear.Add(-time.Second))
	last := first
	for next := c.spec.Next(last); next.Sub(first.Truncate(parse.Day)) < parse.Day; next = c.spec.Next(last) {
		longest, last = max(longest, next.Sub(last)), next
	}
	// Every scheduled day has the same times, so only the gaps between days remain.
	span := last.Sub(first)
	for last.Year() < leapYear.Year()+8 {
		next := c.spec.Next(last)
		longest, last = max(longest, next.Sub(last)), next.Add(span)
	}
	return longest
}
