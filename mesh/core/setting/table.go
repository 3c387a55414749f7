package setting

import (
	"cmp"
	"strconv"

	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/plan"
	"btrmesh/state/task"
)

// The names of the settings that decide how much history is kept.
const (
	KeepHere    = "keep here"
	KeepThere   = "keep there"
	WhenFull    = "when full"
	KeepAtLeast = "keep at least"
)

// All lists the settings in the order in which they are shown. Callers must not modify it.
//
// To add a setting, add a field of the same name to task.Settings and task.Patch, a bit to task.Keys, and an entry here.
var All = []Setting{{
	Name: "frequency", Kind: When, Local: true, Key: task.KeyFrequency,
	check: checkSchedule, show: showSchedule,
	Inputs: []Input{{
		Name: "every", Read: readEvery, Text: everyText,
		usage: "replicate every `DURATION` (5m, 1h, 1d), at least 1m",
		Label: "Interval", Help: "For example 5 minutes, 1 hour or 1 day. At least one minute.",
	}, {
		Name: "at", Read: readSchedule(input.At), Text: DailyTime,
		usage: "replicate daily at `TIME` (02:00), local time",
		Label: "Daily at", Help: "A time such as 02:00. Replaces the interval.",
	}, {
		Name: "schedule", Read: readSchedule(input.Schedule), Text: scheduleText,
		usage: "replicate on a `CRON` schedule (\"30 2 * * mon-fri\"), local time",
		Label: "Cron schedule", Help: "For example 30 2 * * mon-fri. Replaces the interval.",
	}},
}, {
	Name: KeepHere, Kind: Retention, Local: true, Key: task.KeyKeepSource,
	check:    checkKeepSource,
	standard: task.Settings{KeepSource: 2}, localStandard: task.Settings{KeepSourcePolicy: plan.DefaultKeep().String()},
	Inputs: []Input{{
		Name: "keep-source", Read: readKeepSource, Text: keepSourceText,
		usage: "retention `POLICY` on the source, like --keep-target",
		Label: "Restore points on this appliance", Help: "They take space beside the share, and restore fastest.",
	}},
}, {
	Name: KeepThere, Kind: Retention, Key: task.KeyKeepTarget,
	check: checkKeepTarget, standard: task.Settings{KeepTarget: task.DefaultKeepTarget},
	Inputs: []Input{{
		Name: "keep-target", Read: readKeepTarget, Text: keepTargetText,
		usage: "retention `POLICY` on the target: a duration (30d, 1y), a count, or counts for last, hourly, daily, weekly, monthly and yearly",
		Label: "Restore points in each copy", Help: "Daily 14 keeps the last restore point of each of 14 days.",
	}},
}, {
	Name: "limit", Kind: Bound, Key: task.KeyLimit,
	check: checkLimit, show: showLimit,
	Inputs: []Input{{
		Name: "bwlimit", Read: readLimit, Text: func(s task.Settings) string { return input.RateText(s.LimitBytesPerSecond) },
		usage: "limit each task to `RATE` bytes per second (500K, 5M), or off",
		Label: "Bandwidth limit",
		Help:  "To limit all shares together, use “Limit speed” under Places. This limit is for each share, for example 500K or 10 MB/s.",
	}},
}, {
	Name: "window", Kind: Bound, Key: task.KeyWindow,
	check: checkWindow, show: showWindow,
	Inputs: []Input{{
		Name: "window", Read: readWindow, Text: windowText,
		usage: "send only during `HOURS` (22:00-06:00), or more slowly at other times (22:00-06:00,outside=2M), or off",
		Label: "Time window", Help: "For example 22:00-06:00, or 22:00-06:00,outside=2M to go slowly at other times.",
	}},
}, {
	Name: "verify", Kind: Option, Key: task.KeyVerify,
	check: checkVerify, show: showVerify, standard: task.Settings{VerifyEverySeconds: 30 * 24 * 3600},
	Inputs: []Input{{
		Name: "verify-every", Read: readVerifyEvery, Text: func(s task.Settings) string { return input.SecondsText(s.VerifyEverySeconds) },
		usage: "verify and repair the replica every `DURATION` (at least 1h), or off",
		Label: "Verify every", Help: "How often to compare the copy with the original, or off.",
	}},
}, {
	Name: "delta", Kind: Option, Key: task.KeyDelta,
	check: checkDelta,
	Inputs: []Input{{
		Name: "delta", Read: readDelta, Text: func(s task.Settings) string { return string(s.Delta.OrDefault()) },
		usage: "send only the changed parts of rewritten files; `MODE` is auto or off",
		Label: "Delta transfer", Help: "auto sends only the changed parts of rewritten files; off disables this.",
	}},
}, {
	Name: "away", Kind: Option, Key: task.KeyAway,
	check: checkAway, show: showAway,
	Inputs: []Input{{
		Name: "away", Read: readAway, Text: AwayText,
		usage: "let the target disk be unplugged, or its appliance switched off, for `DURATION` (14d) without a warning, or off; 14d,warn warns while no disk is mounted",
		Label: "Place may be away for",
		Help:  "For USB disks that you rotate or a NAS that sleeps, for example 14 days, or off. 14d,warn also warns while no disk is plugged in.",
	}},
}, {
	Name: WhenFull, Kind: Option, Key: task.KeyWhenFull,
	check: checkWhenFull,
	Inputs: []Input{{
		Name: "when-full", Read: readWhenFull, Text: func(s task.Settings) string { return string(cmp.Or(s.WhenFull, autoWhenFull)) },
		usage: "what a run does if it does not fit; `MODE` is stop, thin (delete the oldest snapshots there) " +
			"or auto (thin only the default history)",
		Label: "When the place is full",
		Help:  "stop makes no new restore points; thin deletes the oldest until the new one fits; auto thins only the default history.",
	}},
}, {
	Name: KeepAtLeast, Kind: Option, Key: task.KeyKeepAtLeast,
	check: checkKeepAtLeast,
	Inputs: []Input{{
		Name: "keep-at-least", Read: readKeepAtLeast, Text: task.Settings.MinimumHistory,
		usage: "the history that thinning leaves; `RULES` are like those of --keep-target",
		Label: "When thinning, keep at least", Help: "For example 30 days, 1 year or daily=7,monthly=3.",
	}},
}, {
	Name: "ignore", Kind: Omission, Key: task.KeyIgnore,
	check: checkIgnore, show: showIgnore, Inputs: []Input{Ignore},
}, {
	Name: "ignore caches", Kind: Omission, Key: task.KeyIgnoreCaches,
	check: func(*task.Settings) error { return nil },
	Inputs: []Input{{
		Name: "ignore-caches", Form: Switch, Read: readIgnoreCaches,
		Text:  func(s task.Settings) string { return strconv.FormatBool(s.IgnoreCaches) },
		usage: "leave folders with a CACHEDIR.TAG out of a vault",
		Label: "Leave caches out", Help: "Programs mark their caches with the file CACHEDIR.TAG.",
	}},
}}

// Ignore is the input for the patterns of the files that a vault leaves out.
var Ignore = Input{
	Name: "ignore", Form: List, Read: readIgnore, Text: func(s task.Settings) string { return cmp.Or(s.Ignore, noPatterns) },
	usage: "also leave files that match `PATTERN` (*.iso, /cache) out of a vault (repeatable), or off",
	Label: "Files to leave out", Help: "Only for vaults. *.iso matches in every folder, /cache at the top of each share, and a full path in one share.",
}
