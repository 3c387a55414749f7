package web

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/internal/input"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/tasks"
	"btrmesh/mesh/say"
	"btrmesh/state/task"
)

const defaultEverySeconds = 300

// settingStyle is the presentation of one of input.TaskFields.
type settingStyle struct {
	label, help string
	schedule    bool // one of the alternative ways to say when the task runs
	local       bool // applies to tasks without a target
}

var settingStyles = map[string]settingStyle{
	"every":    {label: "Interval", help: "For example 5m, 1h30m or 1d. At least one minute.", schedule: true, local: true},
	"at":       {label: "Daily at", help: "A time such as 02:00. Replaces the interval.", schedule: true, local: true},
	"schedule": {label: "Cron schedule", help: "For example 30 2 * * mon-fri. Replaces the interval.", schedule: true, local: true},

	"keep-source":  {label: "Keep on the source", help: "A number of snapshots, or rules such as last=2,daily=7.", local: true},
	"keep-target":  {label: "Keep on the target", help: "A number, or counts for last, hourly, daily, weekly, monthly and yearly."},
	"bwlimit":      {label: "Bandwidth limit", help: "For example 500K, 10 MB/s or 100 Mbit/s."},
	"window":       {label: "Time window", help: "For example 22:00-06:00, or 22:00-06:00,outside=2M to go slowly at other times."},
	"verify-every": {label: "Verify every", help: "How often to compare the replica with the source, or off."},
	"delta":        {label: "Delta transfer", help: "auto sends only the changed parts of rewritten files; off disables this."},
}

// defaultSettings returns the settings that the forms propose for a new task.
func defaultSettings(localOnly bool) task.Settings {
	defaults := tasks.Defaults(localOnly)
	defaults.EverySeconds = defaultEverySeconds
	return defaults
}

// settingsEditor is the part of a form that edits task settings.
type settingsEditor struct {
	fields    []*field
	schedules []*field
	patch     task.Patch // the settings that the user changed, once the fields are read
}

// editSettings returns an editor that shows current. Clearing a field restores its default.
func editSettings(current task.Settings, localOnly bool) *settingsEditor {
	e := new(settingsEditor)
	for _, setting := range input.TaskFields() {
		style := settingStyles[setting.Name]
		if localOnly && !style.local {
			continue
		}
		f := &field{Name: setting.Name, Label: cmp.Or(style.label, setting.Name), Help: style.help, Value: setting.Text(current)}
		if style.schedule {
			e.schedules = append(e.schedules, f)
		} else {
			f.Default = setting.Text(defaultSettings(localOnly))
		}
		f.read = func(what, text string) error { return e.read(setting, f, what, text) }
		e.fields = append(e.fields, f)
	}
	return e
}

func (e *settingsEditor) read(setting input.TaskField, f *field, what, text string) error {
	scheduled := slices.ContainsFunc(e.schedules, func(f *field) bool { return f.text() != "" })
	switch {
	case !f.edited, text == "" && scheduled:
		return nil
	case text == "":
		return control.Usage("give an interval, a time of day or a cron schedule.")
	}
	patch := e.patch
	if err := setting.Read(&patch, what, text); err != nil {
		return withoutFlag(err, setting.Name, what)
	}
	// Checking after each field attributes a value that is out of range to that field.
	if err := tasks.CheckSettings(new(patch.Apply(defaultSettings(false)))); err != nil {
		return withoutFlag(err, setting.Name, what)
	}
	e.patch = patch
	return nil
}

// withoutFlag replaces the name of a command-line flag in an error.
func withoutFlag(err error, flag, what string) error {
	e := *control.AsError(err)
	e.Msg = strings.Replace(e.Msg, "--"+flag, what, 1)
	return &e
}

// collapsed returns the fields, with all but the interval marked as advanced.
func (e *settingsEditor) collapsed() []*field {
	for _, f := range e.fields[1:] {
		f.Advanced = true
	}
	return e.fields
}

// describeSettings lists the settings other than the schedule.
func describeSettings(settings task.Settings, localOnly bool) (facts []control.Fact) {
	for _, f := range editSettings(settings, localOnly).fields {
		if !settingStyles[f.Name].schedule {
			facts = append(facts, control.Fact{Name: f.Label, Text: strings.ReplaceAll(f.Value, ",", ", ")})
		}
	}
	return facts
}

// pruningWarnings returns a warning if a change of retention may delete snapshots. p may be nil.
func pruningWarnings(p *control.Pruning) []string {
	if !p.MayDelete() {
		return nil
	}
	return []string{say.Pruning(*p)}
}
