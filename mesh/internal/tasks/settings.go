package tasks

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/internal/parse"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/verify"
	"btrmesh/mesh/plan"
	"btrmesh/state/task"
)

// MaxEverySeconds is the longest interval of a task.
const MaxEverySeconds = 366 * 24 * 3600

const (
	minVerifySeconds     = int64(verify.MinInterval / time.Second)
	defaultVerifySeconds = 30 * 24 * 3600
	defaultKeepSource    = 2
	maxKeepSource        = 1000
	maxRate              = 1 << 50 // bytes per second
)

// CheckSettings validates settings and normalises their text fields.
func CheckSettings(s *control.TaskSettings) error {
	if err := cmp.Or(checkSchedule(s), checkSourcePolicy(s)); err != nil {
		return err
	}
	switch {
	case s.EverySeconds < control.LeastEverySeconds:
		return fail.IntervalTooShort(s.EverySeconds)
	case s.EverySeconds > MaxEverySeconds:
		return control.Usage("the interval is %d s; the maximum is %d s (one year).", s.EverySeconds, MaxEverySeconds)
	case s.KeepSource < 1 || s.KeepSource > maxKeepSource:
		return control.Usage("--keep-source must be between 1 and %d.", maxKeepSource)
	case s.VerifyEverySeconds != 0 && s.VerifyEverySeconds < minVerifySeconds || s.VerifyEverySeconds > MaxEverySeconds:
		return control.Usage("--verify-every must be between 1h and 366d, or off.")
	case !s.Delta.OrDefault().Valid():
		return control.Usage("--delta must be auto or off.")
	case s.Window == "" && s.OutsideBytesPerSecond != 0:
		return control.Errorf(control.CodeBadWindow, "a rate limit outside the window requires a window.")
	}
	keep, err := plan.ParseKeep(s.KeepTarget)
	if err != nil {
		return control.Usage("%v.", err)
	}
	s.KeepTarget = keep.String()
	if s.Window != "" {
		w, err := plan.ParseWindow(s.Window)
		if err != nil {
			return fail.BadWindow(s.Window, err.Error())
		}
		s.Window = w.String()
	}
	return errors.Join(CheckRate("--bwlimit", s.LimitBytesPerSecond), CheckRate("outside", s.OutsideBytesPerSecond))
}

// checkSchedule derives the interval from a calendar schedule.
func checkSchedule(s *control.TaskSettings) error {
	if s.Schedule == "" {
		return nil
	}
	calendar, err := plan.ParseCalendar(s.Schedule)
	if err != nil {
		return control.Usage("cannot read the schedule %.80q: %v.", s.Schedule, err)
	}
	s.Schedule, s.EverySeconds = parse.Normalize(s.Schedule), int64(calendar.LongestGap()/time.Second)
	return nil
}

// checkSourcePolicy derives the count of source snapshots from a policy.
func checkSourcePolicy(s *control.TaskSettings) error {
	if s.KeepSourcePolicy == "" {
		return nil
	}
	keep, err := plan.ParseKeep(s.KeepSourcePolicy)
	if err != nil {
		return control.Usage("%v.", err)
	}
	s.KeepSource, s.KeepSourcePolicy = int64(max(keep.Last, 1)), keep.String()
	if keep == (plan.Keep{Last: keep.Last}) {
		s.KeepSourcePolicy = ""
	}
	return nil
}

// CheckRate validates a rate limit; 0 means no limit.
func CheckRate(what string, bytesPerSecond int64) error {
	if bytesPerSecond != 0 && (bytesPerSecond < control.LeastRate || bytesPerSecond > maxRate) {
		return fail.BadRate(what, fmt.Sprint(bytesPerSecond))
	}
	return nil
}

// Defaults returns the settings of a new task, apart from its schedule.
func Defaults(localOnly bool) control.TaskSettings {
	keep := plan.DefaultKeep().String()
	if localOnly {
		return control.TaskSettings{KeepSourcePolicy: keep}
	}
	return control.TaskSettings{KeepSource: defaultKeepSource, KeepTarget: keep, VerifyEverySeconds: defaultVerifySeconds}
}

// withDefaults fills the settings that a request omits.
func withDefaults(req control.AddTask, defaults control.TaskSettings) control.TaskSettings {
	given := req.TaskSettings
	if req.NoVerify {
		defaults.VerifyEverySeconds = 0
	}
	if given.EverySeconds == 0 || given.EverySeconds == defaults.EverySeconds { // a failback repeats the interval
		given.Schedule = cmp.Or(given.Schedule, defaults.Schedule)
	}
	if given.KeepSource == 0 {
		given.KeepSourcePolicy = cmp.Or(given.KeepSourcePolicy, defaults.KeepSourcePolicy)
	}
	given.EverySeconds = cmp.Or(given.EverySeconds, defaults.EverySeconds)
	given.KeepSource = cmp.Or(given.KeepSource, defaults.KeepSource, defaultKeepSource)
	given.KeepTarget = cmp.Or(given.KeepTarget, defaults.KeepTarget, plan.DefaultKeep().String())
	given.LimitBytesPerSecond = cmp.Or(given.LimitBytesPerSecond, defaults.LimitBytesPerSecond)
	given.VerifyEverySeconds = cmp.Or(given.VerifyEverySeconds, defaults.VerifyEverySeconds)
	given.Delta = cmp.Or(given.Delta, defaults.Delta)
	if given.Window == "" && given.OutsideBytesPerSecond == 0 {
		given.Window, given.OutsideBytesPerSecond = defaults.Window, defaults.OutsideBytesPerSecond
	}
	return given
}

// merge applies a JSON merge patch to settings and validates the result.
func merge(s *control.TaskSettings, patch []byte) error {
	d := json.NewDecoder(bytes.NewReader(patch))
	d.DisallowUnknownFields()
	var changes task.Patch
	if err := d.Decode(&changes); err != nil {
		return control.Usage("cannot parse the settings: %v.", err)
	}
	*s = changes.Apply(*s)
	return CheckSettings(s)
}

// checkLocalOnly rejects settings that need a target if the task has none.
func checkLocalOnly(localOnly bool, s control.TaskSettings) error {
	needsTarget := s.KeepTarget != plan.DefaultKeep().String() || s.LimitBytesPerSecond != 0 || s.Window != "" ||
		s.VerifyEverySeconds != 0 || s.Delta == task.DeltaOff
	if localOnly && needsTarget {
		return control.Usage("a local-only task has only a schedule and --keep-source.")
	}
	return nil
}
