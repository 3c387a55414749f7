package web

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/glossary"
	"btrmesh/mesh/text/say"
)

const day = 24 * time.Hour

// locale formats sizes in rounded decimal units, and times in the appliance's zone relative to Now.
type locale struct {
	say.Style
	Now time.Time

	names glossary.Glossary
}

func (s *Server) style() say.Style {
	return say.Style{Zone: s.Zone(), Units: quantity.SI, Self: s.API.Name()}
}

func (s *Server) locale() locale {
	return locale{Style: s.style(), Now: s.API.Now(), names: s.API.Glossary()}
}

// Amount formats a size, such as "840 kB", "1.5 TB" or "22 GB".
func (locale) Amount(bytes int64) string { return quantity.Rounded(bytes) }

// Number groups the digits of n, as in "18,204".
func (locale) Number(n int64) string {
	digits := strconv.FormatInt(n, 10)
	for i := len(digits) - 3; i > 0 && digits[i-1] != '-'; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// Count formats n with a regular noun, such as "1 file" or "18,204 files".
func (l locale) Count(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return l.Number(n) + " " + noun + "s"
}

// Span formats a duration in one unit, such as "4 min", "13 h" or "5 days". It rounds down.
func (l locale) Span(d time.Duration) string {
	const month, year = 30 * day, 365 * day
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%d s", max(0, d)/time.Second)
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", d/time.Minute)
	case d < 2*day:
		return fmt.Sprintf("%d h", d/time.Hour)
	case d < 3*month:
		return l.Count(int64(d/day), "day")
	case d < 2*year:
		return l.Count(int64(d/month), "month")
	default:
		return l.Count(int64(d/year), "year")
	}
}

// Ago formats the time since t, such as "4 min ago". It returns "-" for the zero time.
func (l locale) Ago(t time.Time) string {
	if t.IsZero() {
		return say.Unknown
	}
	if l.Now.Sub(t) < time.Minute {
		return "just now"
	}
	return l.Span(l.Now.Sub(t)) + " ago"
}

// Date formats the day of t, such as "9 Dec". It adds the year unless that is the current one.
func (l locale) Date(t time.Time) string {
	if l.Local(t).Year() != l.Local(l.Now).Year() {
		return l.Local(t).Format("2 Jan 2006")
	}
	return l.Local(t).Format("2 Jan")
}

// When formats t for use in a sentence, such as "today at 14:05" or "9 Dec at 02:05". It returns "-"
// for the zero time.
func (l locale) When(t time.Time) string {
	if t.IsZero() {
		return say.Unknown
	}
	date := l.Date(t)
	for offset, name := range map[int]string{-1: "yesterday", 0: "today", 1: "tomorrow"} {
		if l.Day(l.Local(l.Now).AddDate(0, 0, offset)) == l.Day(t) {
			date = name
		}
	}
	return date + " at " + l.Local(t).Format("15:04")
}

// Exactly is like When, with seconds. It tells restore points and versions apart.
func (l locale) Exactly(t time.Time) string {
	if t.IsZero() {
		return say.Unknown
	}
	return l.When(t) + l.Local(t).Format(":05")
}

// Every formats a schedule, such as "every hour", "every 5 minutes" or "daily at 02:00".
func (l locale) Every(t control.TaskSettings) string {
	if t.Schedule != "" {
		return say.Schedule(t)
	}
	every := time.Duration(t.EverySeconds) * time.Second
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{7 * day, "week"}, {day, "day"}, {time.Hour, "hour"}, {time.Minute, "minute"}} {
		if every%unit.length == 0 {
			return "every " + strings.TrimPrefix(l.Count(int64(every/unit.length), unit.name), "1 ")
		}
	}
	return "every " + l.Count(int64(every/time.Second), "second")
}
