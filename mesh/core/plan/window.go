package plan

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"btrmesh/internal/parse"
	"btrmesh/mesh/core/control"
)

// minutesPerDay counts wall-clock minutes, ignoring daylight saving changes.
const minutesPerDay = 24 * 60

// Window is a daily range [Begin, End) of wall-clock minutes since midnight, 0 to 1439. It may
// cross midnight. The zero Window is always open. A daylight saving change can shorten, lengthen,
// skip or repeat a window.
type Window struct{ Begin, End int }

// ParseWindow reads "22:00-06:00" or "10pm-6am". Begin and end must differ: a window from an
// hour to the same hour could be the whole day or nothing.
func ParseWindow(text string) (Window, error) {
	from, to, found := strings.Cut(strings.Replace(parse.Normalize(text), " to ", "-", 1), "-")
	// "10-6pm" could begin in the morning or the evening.
	halfDayOmitted := parse.IsBare(from) != parse.IsBare(to)
	if !found || halfDayOmitted {
		return Window{}, fmt.Errorf("parse window %q: use a time range such as 22:00-06:00", text)
	}
	begin, beginErr := parse.Clock(from)
	end, endErr := parse.Clock(to)
	switch {
	case beginErr != nil || endErr != nil:
		return Window{}, fmt.Errorf("parse window %q: give hours from 00 to 23 and minutes from 00 to 59, as in 22:00-06:00",
			text)
	case begin == end:
		return Window{}, fmt.Errorf("parse window %q: begin and end are the same; use off to allow any time", text)
	}
	return Window{Begin: begin, End: end}, nil
}

// Always reports whether w is always open.
func (w Window) Always() bool { return w == Window{} }

// String formats w for ParseWindow. The zero Window yields "any time".
func (w Window) String() string {
	if w.Always() {
		return "any time"
	}
	return clock(w.Begin) + "-" + clock(w.End)
}

func clock(minute int) string { return fmt.Sprintf("%02d:%02d", minute/60, minute%60) }

// Shut returns how long w is closed in a 24-hour day.
func (w Window) Shut() time.Duration {
	if w.Always() {
		return 0
	}
	return time.Duration((w.Begin-w.End+minutesPerDay)%minutesPerDay) * time.Minute
}

// has reports whether the wall-clock time of t is within w.
func (w Window) has(t time.Time) bool {
	minute := minuteOf(t)
	if w.Begin < w.End {
		return w.Begin <= minute && minute < w.End
	}
	return w.Begin <= minute || minute < w.End
}

func minuteOf(t time.Time) int { return t.Hour()*60 + t.Minute() }

// At reports whether w is open at now in zone, and when that next changes. The time is zero if it
// never does.
func (w Window) At(now time.Time, zone *time.Location) (open bool, until time.Time) {
	if w.Always() {
		return true, time.Time{}
	}
	until = now.In(zone)
	open = w.has(until)
	edge := w.Begin
	if open {
		edge = w.End
	}
	for w.has(until) == open {
		next := until.Truncate(time.Minute).Add(time.Duration((edge-minuteOf(until)+minutesPerDay)%minutesPerDay) * time.Minute)
		if _, changed := until.ZoneBounds(); !changed.IsZero() && changed.Before(next) {
			next = changed // the UTC offset changes first
		}
		until = next
	}
	return open, until
}

// Hours holds a task's transfer window and bandwidth limits. The zero value imposes no restriction.
type Hours struct {
	Limit   int64 // bytes per second on the wire; 0: none
	Window  Window
	Outside int64 // bytes per second outside Window; 0 pauses the task
}

// Allowance states whether and how fast a task may send at a given time.
type Allowance struct {
	Run    bool
	Limit  int64     // bytes per second on the wire; 0: none
	Until  time.Time // when the allowance changes; zero if never
	Reason string    // why Run is false
}

// At returns the allowance at now in zone. It changes at most a few times a day.
func (h Hours) At(now time.Time, zone *time.Location) Allowance {
	open, until := h.Window.At(now, zone)
	switch {
	case open:
		return Allowance{Run: true, Limit: h.Limit, Until: until}
	case h.Outside > 0:
		return Allowance{Run: true, Limit: min(h.Outside, cmp.Or(h.Limit, h.Outside)), Until: until}
	}
	return Allowance{Until: until, Reason: "paused until " + until.In(zone).Format("15:04")}
}

// LimitAt returns the bandwidth limit at now in zone. A closed window without an outside rate does not lower it,
// because that pauses runs but not restores.
func (h Hours) LimitAt(now time.Time, zone *time.Location) int64 {
	return cmp.Or(h.At(now, zone).Limit, h.Limit)
}

// InvalidSetting returns the name and the value of a setting that this version cannot parse, or "". Another version may have stored it.
func InvalidSetting(s control.TaskSettings) (name, value string) {
	if _, err := ParseWindow(s.Window); s.Window != "" && err != nil {
		return "window", s.Window
	}
	if _, err := ParseCalendar(s.Schedule); s.Schedule != "" && err != nil {
		return "schedule", s.Schedule
	}
	return "", ""
}

// HoursOf returns the Hours for the given settings. It ignores an invalid window.
func HoursOf(s control.TaskSettings) Hours {
	w, err := ParseWindow(s.Window)
	if err != nil {
		w = Window{}
	}
	return Hours{Limit: s.LimitBytesPerSecond, Window: w, Outside: s.OutsideBytesPerSecond}
}
