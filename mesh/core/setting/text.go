package setting

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/input"
	"btrmesh/state/task"
)

// Schedule says when a task runs: "every 5m", "daily at 02:00" or `on schedule "0 2 * * 1"`.
func Schedule(s task.Settings) string {
	switch {
	case s.Schedule == "":
		return "every " + input.SecondsText(s.EverySeconds)
	case DailyTime(s) != "":
		return "daily at " + DailyTime(s)
	}
	return fmt.Sprintf("on schedule %q", s.Schedule)
}

// DailyTime returns the time of day of a task that runs once every day, or "".
func DailyTime(s task.Settings) string {
	at, err := time.Parse("4 15 * * *", s.Schedule)
	if err != nil {
		return ""
	}
	return at.Format("15:04")
}

func everyText(s task.Settings) string {
	if s.Schedule != "" || s.EverySeconds == 0 {
		return ""
	}
	return input.SecondsText(s.EverySeconds)
}

func scheduleText(s task.Settings) string {
	if DailyTime(s) != "" {
		return ""
	}
	return s.Schedule
}

func keepSourceText(s task.Settings) string { return input.KeepText(s.SourceRetention()) }

func keepTargetText(s task.Settings) string { return input.KeepText(s.KeepTarget) }

func windowText(s task.Settings) string {
	if s.OutsideBytesPerSecond > 0 {
		return s.Window + ",outside=" + input.RateText(s.OutsideBytesPerSecond)
	}
	return cmp.Or(s.Window, "off")
}

func showSchedule(s task.Settings, _ quantity.Units) string {
	return strings.TrimPrefix(Schedule(s), "every ")
}

func showLimit(s task.Settings, units quantity.Units) string {
	return units.Limit(s.LimitBytesPerSecond)
}

func showWindow(s task.Settings, units quantity.Units) string {
	window := cmp.Or(s.Window, "any time")
	if s.OutsideBytesPerSecond > 0 {
		window += ", outside at " + units.Limit(s.OutsideBytesPerSecond)
	}
	return window
}

func showVerify(s task.Settings, _ quantity.Units) string {
	if s.VerifyEverySeconds == 0 {
		return "never"
	}
	return "every " + input.SecondsText(s.VerifyEverySeconds)
}

func showAway(s task.Settings, _ quantity.Units) string {
	if !s.MayBeAway() {
		return "never"
	}
	limit := "up to " + input.SecondsText(s.AwaySeconds)
	if s.AwayMode == task.AwayWarn {
		return limit + ", with a warning while no disk is mounted"
	}
	return limit
}

// AwayText returns the value of --away that gives the setting in s.
func AwayText(s task.Settings) string {
	if s.AwayMode == "" {
		return input.SecondsText(s.AwaySeconds)
	}
	return input.SecondsText(s.AwaySeconds) + "," + string(s.AwayMode)
}
