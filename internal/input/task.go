package input

import (
	"cmp"

	"btrmesh/internal/parse"
	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
	"btrmesh/state/task"
)

// TaskField is a task setting as users type it.
type TaskField struct {
	// Name is the name of the flag.
	Name string
	// Read parses text into p. field names the setting in errors.
	Read func(p *task.Patch, field, text string) error
	// Text returns a value that Read parses to exactly the setting in s, or "" if s uses another field
	// for its schedule.
	Text func(s task.Settings) string
}

// TaskFields lists the settings of a task. Only one of every, at and schedule may be given.
func TaskFields() []TaskField {
	return []TaskField{
		{"every", readEvery, everyText},
		{"at", readSchedule(At), say.DailyTime},
		{"schedule", readSchedule(Schedule), scheduleText},
		{"keep-source", readKeepSource, task.Settings.SourceRetention},
		{"keep-target", readKeepTarget, func(s task.Settings) string { return s.KeepTarget }},
		{"bwlimit", readLimit, func(s task.Settings) string { return SizeText(s.LimitBytesPerSecond) }},
		{"window", readWindow, windowText},
		{"verify-every", readVerifyEvery, func(s task.Settings) string { return SecondsText(s.VerifyEverySeconds) }},
		{"delta", readDelta, func(s task.Settings) string { return string(s.Delta.OrDefault()) }},
	}
}

func checkUnscheduled(p *task.Patch) error {
	if p.EverySeconds != nil || p.Schedule != nil {
		return control.Usage("give only one of an interval, a time of day and a schedule.")
	}
	return nil
}

func readEvery(p *task.Patch, field, text string) error {
	seconds, err := Every(field, text)
	err = cmp.Or(err, checkUnscheduled(p))
	p.EverySeconds = &seconds
	return err
}

func readSchedule(read func(field, text string) (string, error)) func(*task.Patch, string, string) error {
	return func(p *task.Patch, field, text string) error {
		schedule, err := read(field, text)
		err = cmp.Or(err, checkUnscheduled(p))
		p.Schedule = &schedule
		return err
	}
}

func readKeepSource(p *task.Patch, field, text string) error {
	if parse.IsBare(text) {
		count, err := Count(field, text)
		p.KeepSource = &count
		return err
	}
	policy, err := Keep(field, text)
	p.KeepSourcePolicy = &policy
	return err
}

func readKeepTarget(p *task.Patch, field, text string) error {
	policy, err := Keep(field, text)
	p.KeepTarget = &policy
	return err
}

func readLimit(p *task.Patch, field, text string) error {
	rate, err := Rate(field, text)
	p.LimitBytesPerSecond = &rate
	return err
}

func readWindow(p *task.Patch, field, text string) error {
	hours, err := Window(field, text)
	p.Window, p.OutsideBytesPerSecond = &hours.Window, &hours.Outside
	return err
}

func readVerifyEvery(p *task.Patch, field, text string) error {
	seconds, err := SecondsOrOff(field, text)
	p.VerifyEverySeconds = &seconds
	return err
}

func readDelta(p *task.Patch, field, text string) error {
	mode := task.DeltaMode(parse.Normalize(text))
	if !mode.Valid() {
		return control.Usage("%s must be auto or off.", field)
	}
	p.Delta = &mode
	return nil
}

func everyText(s task.Settings) string {
	if s.Schedule != "" {
		return ""
	}
	return SecondsText(s.EverySeconds)
}

func scheduleText(s task.Settings) string {
	if say.DailyTime(s) != "" {
		return ""
	}
	return s.Schedule
}

func windowText(s task.Settings) string {
	if s.OutsideBytesPerSecond > 0 {
		return s.Window + ",outside=" + SizeText(s.OutsideBytesPerSecond)
	}
	return cmp.Or(s.Window, "off")
}
