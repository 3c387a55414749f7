package ownersim

import (
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
)

// value is a setting that the owner gives.
type value struct {
	flag, text string
	patch      task.Patch
}

// typedValues can also be typed into a field of a form.
var typedValues = []value{
	{"bwlimit", "5M", task.Patch{LimitBytesPerSecond: new(int64(5 << 20))}},
	{"bwlimit", "20M", task.Patch{LimitBytesPerSecond: new(int64(20 << 20))}},
}

// values has retentions of which each covers the former, and the default lies between the first two.
var values = append([]value{
	{"every", "2h", task.Patch{EverySeconds: new(int64(2 * 3600))}},
	{"every", "3h", task.Patch{EverySeconds: new(int64(3 * 3600))}},
	{"keep-source", "3", task.Patch{KeepSource: new(int64(3))}},
	{"bwlimit", "off", task.Patch{LimitBytesPerSecond: new(int64(0))}},
	{"verify-every", "7d", task.Patch{VerifyEverySeconds: new(int64(7 * 24 * 3600))}},
	retention("last=3"),
	retention("last=24,hourly=24,daily=14,weekly=8,monthly=14,yearly=1"),
	retention("last=24,hourly=24,daily=14,weekly=8,monthly=14,yearly=7"),
}, typedValues...)

func retention(rules string) value {
	return value{"keep-target", rules, task.Patch{KeepTarget: &rules}}
}

func (s *sim) pickValue(choices []value) *value {
	v, _ := pick(s, choices)
	return &v
}

func (v *value) String() string { return "--" + v.flag + " " + v.text }

func (v *value) applyTo(settings control.TaskSettings) control.TaskSettings {
	return v.patch.Apply(settings)
}

func (v *value) isIn(settings control.TaskSettings) bool { return v.applyTo(settings) == settings }

// isShorterThan reports whether v would shorten the history of a copy with the given settings.
func (v *value) isShorterThan(settings control.TaskSettings) bool {
	wanted := v.applyTo(settings)
	return !covers(wanted.KeepTarget, settings.KeepTarget) || wanted.KeepSource < settings.KeepSource
}

// agrees reports whether a and b have the same value for the setting that v changes.
func (v *value) agrees(a, b control.TaskSettings) bool {
	switch v.flag {
	case "every":
		return a.EverySeconds == b.EverySeconds
	case "keep-source":
		return a.KeepSource == b.KeepSource
	case "keep-target":
		return a.KeepTarget == b.KeepTarget
	case "bwlimit":
		return a.LimitBytesPerSecond == b.LimitBytesPerSecond
	}
	return a.VerifyEverySeconds == b.VerifyEverySeconds
}
