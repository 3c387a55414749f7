package setting

import (
	"fmt"
	"time"

	"btrmesh/internal/bandwidth"
	"btrmesh/internal/fail"
	"btrmesh/internal/parse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/plan"
	"btrmesh/state/task"
)

// MaxEverySeconds is the longest interval of a task.
const MaxEverySeconds = 366 * 24 * 3600

const (
	maxKeepSource = 1000
	maxRate       = 1 << 50 // bytes per second
)

// Check validates settings and normalises their text fields.
func Check(settings *task.Settings) error {
	for _, s := range All {
		if err := s.check(settings); err != nil {
			return err
		}
	}
	return nil
}

// CheckLocalOnly rejects the settings that need a target.
func CheckLocalOnly(settings task.Settings) error {
	unused := task.Settings{KeepTarget: Defaults(false).KeepTarget} // every stored task has a valid KeepTarget
	for _, s := range Changed(unused, settings) {
		if !s.Local {
			return problem.BadFlags("a local-only task has only a schedule and --keep-source.")
		}
	}
	return nil
}

// CheckRate validates a rate limit; 0 means no limit.
func CheckRate(what phrase.Text, bytesPerSecond int64) error {
	if bytesPerSecond != 0 && (bytesPerSecond < task.MinRate || bytesPerSecond > maxRate) {
		return fail.BadRate(what, fmt.Sprint(bytesPerSecond))
	}
	return nil
}

// CheckPlaceLimit validates the bandwidth limit of a place.
func CheckPlaceLimit(limit bandwidth.Limit) error {
	if err := limit.Hours.Check(); err != nil {
		return problem.Usage("cannot use the hours of the limit: %v.", err)
	}
	if err := CheckRate("limit", limit.BytesPerSecond); err != nil {
		return err
	}
	return CheckRate("limit", limit.Hours.ElseBytesPerSecond)
}

// checkSchedule also derives the interval from a calendar schedule.
func checkSchedule(s *task.Settings) error {
	if s.Schedule != "" {
		calendar, err := plan.ParseCalendar(s.Schedule)
		if err != nil {
			return problem.Usage("cannot read the schedule %.80q: %v.", s.Schedule, err)
		}
		s.Schedule = parse.Normalize(s.Schedule)
		s.EverySeconds = int64(calendar.LongestGap() / time.Second)
	}
	switch {
	case s.EverySeconds < task.MinEverySeconds:
		return fail.IntervalTooShort(s.EverySeconds)
	case s.EverySeconds > MaxEverySeconds:
		return problem.Usage("the interval is %s; the maximum is %s (one year).",
			input.SecondsText(s.EverySeconds), input.SecondsText(MaxEverySeconds))
	}
	return nil
}

// checkKeepSource also derives the count of source snapshots from a policy.
func checkKeepSource(s *task.Settings) error {
	if s.KeepSourcePolicy != "" {
		keep, err := plan.ParseKeep(s.KeepSourcePolicy)
		if err != nil {
			return problem.Usage("%v.", err)
		}
		s.KeepSource = int64(max(keep.Last, 1))
		s.KeepSourcePolicy = keep.String()
		if keep == (plan.Keep{Last: keep.Last}) {
			s.KeepSourcePolicy = ""
		}
	}
	if s.KeepSource < 1 || s.KeepSource > maxKeepSource {
		return problem.Usage("%s must be between 1 and %d.", phrase.Option("--keep-source", "the number of local restore points"), maxKeepSource)
	}
	return nil
}

func checkKeepTarget(s *task.Settings) error {
	keep, err := plan.ParseKeep(s.KeepTarget)
	if err != nil {
		return problem.Usage("%v.", err)
	}
	s.KeepTarget = keep.String()
	return nil
}

// LimitOption names a bandwidth limit in an error.
var LimitOption = phrase.Option("--bwlimit", "the limit")

func checkLimit(s *task.Settings) error { return CheckRate(LimitOption, s.LimitBytesPerSecond) }

func checkWindow(s *task.Settings) error {
	if s.Window == "" && s.OutsideBytesPerSecond != 0 {
		return problem.Errorf(problem.CodeBadWindow, "a rate limit outside the window requires a window.")
	}
	if s.Window == "" {
		return nil
	}
	window, err := plan.ParseWindow(s.Window)
	if err != nil {
		return fail.BadWindow(s.Window, err.Error())
	}
	s.Window = window.String()
	return CheckRate("outside", s.OutsideBytesPerSecond)
}

func checkVerify(s *task.Settings) error {
	inRange := s.VerifyEverySeconds >= task.MinVerifySeconds && s.VerifyEverySeconds <= MaxEverySeconds
	if s.VerifyEverySeconds != 0 && !inRange {
		return problem.Usage("%s must be between 1h and 366d, or off.", phrase.Option("--verify-every", "the time between verifications"))
	}
	return nil
}

func checkDelta(s *task.Settings) error {
	if !s.Delta.OrDefault().Valid() {
		return problem.BadFlags("--delta must be auto or off.")
	}
	return nil
}

func checkAway(s *task.Settings) error {
	inRange := s.AwaySeconds >= task.MinAwaySeconds && s.AwaySeconds <= MaxEverySeconds
	if s.AwaySeconds != 0 && !inRange {
		return problem.Usage("%s must be between 1h and 366d, or off.", phrase.Option("--away", "the time away"))
	}
	if s.AwayMode != "" && s.AwayMode != task.AwayWarn {
		return problem.BadFlags("the mode of --away must be warn, or empty.")
	}
	if !s.MayBeAway() { // a missing disk then always causes a warning
		s.AwayMode = ""
	}
	return nil
}

// autoWhenFull is the name of the zero task.WhenFull.
const autoWhenFull = "auto"

// checkWhenFull stores the default as the zero value.
func checkWhenFull(s *task.Settings) error {
	switch s.WhenFull {
	case "", autoWhenFull:
		s.WhenFull = ""
	case task.Stop, task.Thin:
	default:
		return problem.BadFlags("--when-full must be auto, stop or thin.")
	}
	return nil
}

// checkKeepAtLeast stores the default as the zero value.
func checkKeepAtLeast(s *task.Settings) error {
	minimum, err := plan.ParseMinimum(s.MinimumHistory())
	if err != nil {
		return problem.Usage("%s: %v.", phrase.Option("--keep-at-least", "the minimum history"), err)
	}
	standard, err := plan.ParseMinimum(task.DefaultKeepAtLeast)
	if err != nil {
		return err
	}
	s.KeepAtLeast = parse.Normalize(s.KeepAtLeast)
	if minimum == standard {
		s.KeepAtLeast = ""
	}
	return nil
}
