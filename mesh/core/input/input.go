// Package input converts the text of a flag, form field or file to a setting. Its errors are
// *problem.Error values that show the expected form. The argument field names the setting in errors.
package input

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/internal/parse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/plan"
	"btrmesh/state/task"
)

// Below these values, a number without a unit is unlikely to mean bytes.
const (
	minBareSize = 1 << 20
	minBareRate = 100_000
)

// Invalid returns the error for text that cannot be read. advice describes the expected form.
func Invalid(field, text, advice string) *problem.Error {
	return problem.Usage("cannot read %s %.80q.", field, text).Fact("%s", advice)
}

// isOff reports whether text removes a limit.
func isOff(text string) bool { return parse.IsOff(text) || parse.Normalize(text) == "0" }

// Every parses the interval of a task and returns seconds.
func Every(_, text string) (int64, error) {
	d, err := parse.Duration(text)
	seconds := int64(d / time.Second)
	switch {
	case err != nil || d%time.Second != 0:
		return 0, fail.BadInterval(text)
	case seconds < task.MinEverySeconds:
		return 0, fail.IntervalTooShort(seconds)
	}
	return seconds, nil
}

// Duration parses a positive duration, which needs a unit.
func Duration(field, text string) (time.Duration, error) {
	d, err := parse.Duration(text)
	switch {
	case err != nil:
		return 0, Invalid(field, text, err.Error())
	case d == 0:
		return 0, Invalid(field, text, "the duration must be above zero")
	case parse.IsBare(text):
		return 0, Invalid(field, text, fmt.Sprintf("add a unit: %[1]sd for days, %[1]sh for hours or %[1]ss for seconds", parse.Normalize(text)))
	}
	return d, nil
}

// SecondsOrOff parses a duration and returns seconds. Off is 0.
func SecondsOrOff(field, text string) (int64, error) {
	if isOff(text) {
		return 0, nil
	}
	d, err := Duration(field, text)
	return int64(d / time.Second), err
}

// Size parses a positive number of bytes.
func Size(field, text string) (int64, error) {
	n, err := parse.Size(text)
	switch {
	case err != nil:
		return 0, Invalid(field, text, err.Error())
	case n == 0:
		return 0, Invalid(field, text, "the size must be above zero")
	case parse.IsBare(text) && n < minBareSize:
		return 0, Invalid(field, text, fmt.Sprintf("add a unit: %[1]sG for gibibytes or %[1]sB for bytes", parse.Normalize(text)))
	}
	return n, nil
}

// SizeOrOff parses a quota. Off is 0. It rejects "0", which could mean no space or no limit.
func SizeOrOff(field, text string) (int64, error) {
	if parse.IsOff(text) {
		return 0, nil
	}
	return Size(field, text)
}

// Rate parses a bandwidth limit and returns bytes per second. Off is 0.
func Rate(field, text string) (int64, error) {
	if isOff(text) {
		return 0, nil
	}
	n, err := parse.Rate(text)
	if errors.Is(err, parse.ErrBitsOrBytes) {
		return 0, fail.BadRate(phrase.Of(field), text).Fact("%v", err)
	}
	if err == nil && parse.IsBare(text) && n > 0 && n < minBareRate {
		return 0, fail.BadRate(phrase.Of(field), text).Fact("add a unit: %[1]sK for KiB/s, as in rsync, or %[1]sM for MiB/s", parse.Normalize(text))
	}
	if err != nil || n < task.MinRate {
		return 0, fail.BadRate(phrase.Of(field), text)
	}
	return n, nil
}

// Hours is a daily time window with a rate limit for other times. The zero value allows any time.
type Hours struct {
	Window  string
	Outside int64 // bytes per second; 0: no run outside of the window
}

var outsideSeparator = regexp.MustCompile(`(?i)[, ]+outside *(=|at) *`)

// Window parses "22:00-06:00", "22:00-06:00,outside=2M" or off.
func Window(_, text string) (Hours, error) {
	if isOff(text) || slices.Contains([]string{"any time", "anytime", "always"}, parse.Normalize(text)) {
		if parse.Normalize(text) == "never" {
			return Hours{}, fail.BadWindow(text, "to stop a task, disable it")
		}
		return Hours{}, nil
	}
	parts := outsideSeparator.Split(text, 2)
	window, err := plan.ParseWindow(parts[0])
	if err != nil {
		return Hours{}, fail.BadWindow(text, strings.TrimPrefix(err.Error(), fmt.Sprintf("parse window %q: ", parts[0])))
	}
	hours := Hours{Window: window.String()}
	if len(parts) == 1 {
		return hours, nil
	}
	if isOff(parts[1]) { // could mean paused or unlimited
		return Hours{}, fail.BadRate("outside", parts[1])
	}
	hours.Outside, err = Rate("outside", parts[1])
	return hours, err
}

// Count parses a positive decimal integer. A leading zero does not mean octal.
func Count(field, text string) (int64, error) {
	n, err := strconv.ParseUint(parse.Normalize(text), 10, 31)
	if err != nil || n == 0 {
		return 0, Invalid(field, text, "give a number, at least 1")
	}
	return int64(n), nil
}

// At parses a time of day and returns the cron expression for a daily run.
func At(field, text string) (string, error) {
	minutes, err := parse.Clock(strings.TrimPrefix(strings.TrimPrefix(parse.Normalize(text), "daily "), "at "))
	if err != nil && strings.Contains(text, ",") {
		return "", Invalid(field, text, `give one time; for several, use a schedule such as "0 2,14 * * *"`)
	}
	if err != nil {
		return "", Invalid(field, text, err.Error())
	}
	return fmt.Sprintf("%d %d * * *", minutes%60, minutes/60), nil
}

// Schedule parses a cron expression or a time of day and returns a cron expression.
func Schedule(field, text string) (string, error) {
	if daily, err := At(field, text); err == nil && !parse.IsBare(text) {
		return daily, nil
	}
	expression := strings.Trim(strings.TrimPrefix(parse.Normalize(text), "on schedule "), `"'`)
	if _, err := plan.ParseCalendar(expression); err != nil {
		return "", Invalid(field, text, err.Error())
	}
	return expression, nil
}
