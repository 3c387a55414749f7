package web

import (
	"slices"
	"strings"

	"btrmesh/internal/setting"
	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
	"btrmesh/state/task"
)

const defaultEverySeconds = 300

// defaultSettings returns the settings that the forms propose for a new task.
func defaultSettings(localOnly bool) task.Settings {
	defaults := setting.Defaults(localOnly)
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
	for _, s := range setting.All {
		if localOnly && !s.Local {
			continue
		}
		for _, in := range s.Inputs {
			f := &field{Name: in.Name, Label: in.Label, Help: in.Help, Value: in.Text(current)}
			if s.Kind == setting.When {
				e.schedules = append(e.schedules, f)
			} else {
				f.Default = in.Text(defaultSettings(localOnly))
			}
			f.read = func(what, text string) error { return e.read(in, f, what, text) }
			e.fields = append(e.fields, f)
		}
	}
	return e
}

func (e *settingsEditor) read(in setting.Input, f *field, what, text string) error {
	scheduled := slices.ContainsFunc(e.schedules, func(f *field) bool { return f.text() != "" })
	switch {
	case !f.edited, text == "" && scheduled:
		return nil
	case text == "":
		return control.Usage("give an interval, a time of day or a cron schedule.")
	}
	patch := e.patch
	if err := in.Read(&patch, what, text); err != nil {
		return withoutFlag(err, in.Name, what)
	}
	// Checking after each field attributes a value that is out of range to that field.
	if err := setting.Check(new(patch.Apply(defaultSettings(false)))); err != nil {
		return withoutFlag(err, in.Name, what)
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
	e := editSettings(settings, localOnly)
	for _, f := range e.fields {
		if !slices.Contains(e.schedules, f) {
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
