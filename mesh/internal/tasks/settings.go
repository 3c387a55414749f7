package tasks

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/verify"
	"btrmesh/mesh/plan"
)

// MaxEverySeconds is the longest interval of a task.
const MaxEverySeconds = 366 * 24 * 3600

const (
	minVerifySeconds  = int64(verify.MinInterval / time.Second)
	defaultKeepSource = 2
	maxKeepSource     = 1000
	maxRate           = 1 << 50 // bytes per second
)

// checkSettings validates settings and normalises their text fields.
func checkSettings(s *control.TaskSettings) error {
	switch {
	case s.EverySeconds < control.LeastEverySeconds:
		return fail.IntervalTooShort(s.EverySeconds)
	case s.EverySeconds > MaxEverySeconds:
		return control.Usage("the interval is %d s; the maximum is %d s (one year).", s.EverySeconds, MaxEverySeconds)
	case s.KeepSource < 1 || s.KeepSource > maxKeepSource:
		return control.Usage("--keep-source must be between 1 and %d.", maxKeepSource)
	case s.VerifyEverySeconds != 0 && s.VerifyEverySeconds < minVerifySeconds || s.VerifyEverySeconds > MaxEverySeconds:
		return control.Usage("--verify-every must be between 1h and 366d, or off.")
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

// CheckRate validates a rate limit; 0 means no limit.
func CheckRate(what string, bytesPerSecond int64) error {
	if bytesPerSecond != 0 && (bytesPerSecond < control.LeastRate || bytesPerSecond > maxRate) {
		return fail.BadRate(what, fmt.Sprint(bytesPerSecond))
	}
	return nil
}

// withDefaults fills the settings that were not given.
func withDefaults(given, defaults control.TaskSettings) control.TaskSettings {
	given.EverySeconds = cmp.Or(given.EverySeconds, defaults.EverySeconds)
	given.KeepSource = cmp.Or(given.KeepSource, defaults.KeepSource, defaultKeepSource)
	given.KeepTarget = cmp.Or(given.KeepTarget, defaults.KeepTarget, plan.DefaultKeep().String())
	given.LimitBytesPerSecond = cmp.Or(given.LimitBytesPerSecond, defaults.LimitBytesPerSecond)
	given.VerifyEverySeconds = cmp.Or(given.VerifyEverySeconds, defaults.VerifyEverySeconds)
	if given.Window == "" && given.OutsideBytesPerSecond == 0 {
		given.Window, given.OutsideBytesPerSecond = defaults.Window, defaults.OutsideBytesPerSecond
	}
	return given
}

// merge applies a JSON merge patch to settings and validates the result.
func merge(s *control.TaskSettings, patch []byte) error {
	d := json.NewDecoder(bytes.NewReader(patch))
	d.DisallowUnknownFields()
	if err := d.Decode(s); err != nil {
		return control.Usage("cannot parse the settings: %v.", err)
	}
	return checkSettings(s)
}
