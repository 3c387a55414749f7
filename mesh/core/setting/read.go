package setting

import (
	"strings"

	"btrmesh/internal/parse"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/input"
	"btrmesh/state/task"
)

func checkUnscheduled(p *task.Patch) error {
	if p.EverySeconds != nil || p.Schedule != nil {
		return problem.Usage("give only one of an interval, a time of day and a schedule.")
	}
	return nil
}

func readEvery(p *task.Patch, field, text string) error {
	seconds, err := input.Every(field, text)
	if err != nil {
		return err
	}
	if err := checkUnscheduled(p); err != nil {
		return err
	}
	p.EverySeconds = &seconds
	return nil
}

func readSchedule(read func(field, text string) (string, error)) func(*task.Patch, string, string) error {
	return func(p *task.Patch, field, text string) error {
		schedule, err := read(field, text)
		if err != nil {
			return err
		}
		if err := checkUnscheduled(p); err != nil {
			return err
		}
		p.Schedule = &schedule
		return nil
	}
}

func readKeepSource(p *task.Patch, field, text string) error {
	if parse.IsBare(text) {
		count, err := input.Count(field, text)
		if err != nil {
			return err
		}
		p.KeepSource = &count
		return nil
	}
	policy, err := input.Keep(field, text)
	if err != nil {
		return err
	}
	p.KeepSourcePolicy = &policy
	return nil
}

func readKeepTarget(p *task.Patch, field, text string) error {
	policy, err := input.Keep(field, text)
	if err != nil {
		return err
	}
	p.KeepTarget = &policy
	return nil
}

func readLimit(p *task.Patch, field, text string) error {
	rate, err := input.Rate(field, text)
	if err != nil {
		return err
	}
	p.LimitBytesPerSecond = &rate
	return nil
}

func readWindow(p *task.Patch, field, text string) error {
	hours, err := input.Window(field, text)
	if err != nil {
		return err
	}
	p.Window = &hours.Window
	p.OutsideBytesPerSecond = &hours.Outside
	return nil
}

func readVerifyEvery(p *task.Patch, field, text string) error {
	seconds, err := input.SecondsOrOff(field, text)
	if err != nil {
		return err
	}
	p.VerifyEverySeconds = &seconds
	return nil
}

func readDelta(p *task.Patch, field, text string) error {
	mode := task.DeltaMode(parse.Normalize(text))
	if !mode.Valid() {
		return problem.Usage("%s must be auto or off.", field)
	}
	p.Delta = &mode
	return nil
}

func readAway(p *task.Patch, field, text string) error {
	if i := strings.LastIndexByte(text, ','); i >= 0 && task.AwayMode(parse.Normalize(text[i+1:])) == task.AwayWarn {
		p.AwayMode = new(task.AwayWarn)
		text = text[:i]
	}
	seconds, err := input.SecondsOrOff(field, text)
	if err != nil {
		return err
	}
	p.AwaySeconds = &seconds
	return nil
}

func readWhenFull(p *task.Patch, field, text string) error {
	s := task.Settings{WhenFull: task.WhenFull(parse.Normalize(text))}
	if s.WhenFull == "" || checkWhenFull(&s) != nil {
		return problem.Usage("%s must be auto, stop or thin.", field)
	}
	p.WhenFull = &s.WhenFull
	return nil
}

func readKeepAtLeast(p *task.Patch, field, text string) error {
	if _, err := input.Keep(field, text); err != nil {
		return err
	}
	s := task.Settings{KeepAtLeast: text}
	if err := checkKeepAtLeast(&s); err != nil {
		return err
	}
	p.KeepAtLeast = &s.KeepAtLeast
	return nil
}
