// Package bandwidth describes the bandwidth limit of a place, which may depend on the weekday and the time of day.
package bandwidth

import (
	"errors"
	"fmt"
	"time"
)

const minutesPerDay = 24 * 60

// Limit bounds the total traffic to a place. The zero value limits nothing.
type Limit struct {
	BytesPerSecond int64 // during Hours; 0: unlimited
	Hours          Hours
}

// Hours says when a limit applies, by the local clock, and which rate applies at other times. The zero value means always.
type Hours struct {
	Days Days `cbor:"1,keyasint,omitzero" json:"days,omitzero"` // on which a period begins; none: every day
	// BeginMinute and EndMinute count from midnight. A period may end on the next day. If they are equal, it is the whole day.
	BeginMinute int `cbor:"2,keyasint,omitzero" json:"begin_minute"`
	EndMinute   int `cbor:"3,keyasint,omitzero" json:"end_minute"`

	ElseBytesPerSecond int64 `cbor:"4,keyasint,omitzero" json:"else_bytes_per_second,omitempty"` // 0: unlimited
}

// IsSet reports whether the rate depends on the time.
func (h Hours) IsSet() bool { return h != Hours{} }

// Check validates the times of day.
func (h Hours) Check() error {
	if min(h.BeginMinute, h.EndMinute) < 0 || max(h.BeginMinute, h.EndMinute) >= minutesPerDay {
		return errors.New("the minutes of a day are 0 to 1439")
	}
	return nil
}

// include reports whether the wall-clock time of t is within a period.
func (h Hours) include(t time.Time) bool {
	minute := t.Hour()*60 + t.Minute()
	today := h.Days.has(t.Weekday())
	switch {
	case h.BeginMinute == h.EndMinute:
		return today
	case h.BeginMinute < h.EndMinute:
		return today && h.BeginMinute <= minute && minute < h.EndMinute
	}
	yesterday := h.Days.has((t.Weekday() + 6) % 7)
	return (today && minute >= h.BeginMinute) || (yesterday && minute < h.EndMinute)
}

// Normal returns the simplest Limit with the same effect, so that == compares effects.
func (l Limit) Normal() Limit {
	if l.Hours.Days == everyDay {
		l.Hours.Days = 0
	}
	if l.Hours.BeginMinute == l.Hours.EndMinute {
		l.Hours.BeginMinute = 0
		l.Hours.EndMinute = 0
	}
	isAlways := l.Hours.Days == 0 && l.Hours.BeginMinute == l.Hours.EndMinute
	if isAlways || l.BytesPerSecond == l.Hours.ElseBytesPerSecond {
		l.Hours = Hours{}
	}
	return l
}

// At returns the bytes per second at a time, in the zone of that time; 0 means unlimited.
func (l Limit) At(t time.Time) int64 {
	if l.Hours.include(t) {
		return l.BytesPerSecond
	}
	return l.Hours.ElseBytesPerSecond
}

// Highest returns the highest rate of the week, or 0 if the traffic is unlimited at some time.
func (l Limit) Highest() int64 {
	switch {
	case !l.Hours.IsSet():
		return l.BytesPerSecond
	case l.BytesPerSecond == 0 || l.Hours.ElseBytesPerSecond == 0:
		return 0
	}
	return max(l.BytesPerSecond, l.Hours.ElseBytesPerSecond)
}

// NextChange returns the first time after t with another rate, or the zero time if the rate is constant.
func (l Limit) NextChange(t time.Time) time.Time {
	if !l.Normal().Hours.IsSet() {
		return time.Time{}
	}
	next := t.Truncate(time.Minute)
	for l.At(next) == l.At(t) {
		next = next.Add(time.Minute)
	}
	return next
}

// Format returns a text such as "1MB on mon-fri 08:00-18:00, else off". rate formats bytes per second, including 0.
func (l Limit) Format(rate func(int64) string) string {
	text := rate(l.BytesPerSecond)
	h := l.Hours
	switch {
	case !h.IsSet():
		return text
	case h.Days == 0:
		text += " during"
	default:
		text += " on " + h.Days.String()
	}
	if h.BeginMinute != h.EndMinute {
		text += fmt.Sprintf(" %02d:%02d-%02d:%02d", h.BeginMinute/60, h.BeginMinute%60, h.EndMinute/60, h.EndMinute%60)
	}
	return text + ", else " + rate(h.ElseBytesPerSecond)
}
