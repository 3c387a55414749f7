package web

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/web/form"
	"btrmesh/state/task"
)

// defaultEverySeconds is the interval that is proposed for a pool.
const defaultEverySeconds = 300

// defaultSettings returns the settings that the forms propose for a new task.
func defaultSettings(localOnly bool) task.Settings {
	defaults := setting.Defaults(localOnly)
	defaults.EverySeconds = defaultEverySeconds
	return defaults
}

// proposeFor adapts the settings of a new task or policy to its targets, which have the form APPLIANCE:POOL.
func proposeFor(targets []string, settings task.Settings) task.Settings {
	if setting.IsTooOftenForVault(targets, settings) {
		settings.EverySeconds = setting.VaultEverySeconds
	}
	return settings
}

// vaultIntervalFacts points out an interval that is shorter than the proposal for a vault.
func vaultIntervalFacts(targets []string, settings task.Settings) []control.Fact {
	if !setting.IsTooOftenForVault(targets, settings) {
		return nil
	}
	return []control.Fact{{Name: "note", Text: "Every hour is usual for a vault, because a provider may bill the requests of each copy"}}
}

// settingsEditor is the part of a form that edits task settings.
type settingsEditor struct {
	fields    []*form.Field
	schedules []*form.Field
	history   *form.PresetGroup // nil unless the history is chosen from a list
	current   task.Settings
	localOnly bool
	patch     task.Patch // the settings that the user changed, once the fields are read
}

// editSettings returns an editor that shows current. Clearing a field restores its default.
func editSettings(current task.Settings, localOnly bool) *settingsEditor {
	e := &settingsEditor{current: current, localOnly: localOnly}
	for _, s := range setting.All {
		if (localOnly && !s.Local) || s.Kind == setting.Omission { // see offerIgnore
			continue
		}
		for _, in := range s.Inputs {
			f := &form.Field{Name: in.Name, Label: in.Label, Help: in.Help, Value: spellOut(in.Name, in.Text(current))}
			if s.Kind == setting.When {
				e.schedules = append(e.schedules, f)
			} else {
				f.Default = spellOut(in.Name, in.Text(defaultSettings(localOnly)))
			}
			f.Read = func(what, text string) error { return e.read(in, f, what, text) }
			if s.Kind == setting.Retention {
				form.AsKeepField(f)
			}
			e.fields = append(e.fields, f)
		}
	}
	return e
}

func (e *settingsEditor) read(in setting.Input, f *form.Field, what, text string) error {
	scheduled := slices.ContainsFunc(e.schedules, func(f *form.Field) bool { return f.Input() != "" })
	switch {
	case !f.Edited, text != "" && text == in.Text(e.current), text == "" && scheduled:
		return nil
	case f.Name == whenFullInput && e.hasChosenFits(), f.Name == everyInput && e.isDailyAtATime():
		return nil
	case text == "":
		return problem.Usage("give an interval, a time of day or a cron schedule.")
	}
	patch := e.patch
	if err := in.Read(&patch, what, text); err != nil {
		return err
	}
	// Checking after each field attributes a value that is out of range to that field.
	if err := setting.Check(new(patch.Apply(defaultSettings(false)))); err != nil {
		return err
	}
	e.patch = patch
	return nil
}

// isDailyAtATime reports whether the interval only repeats what the time of day says.
func (e *settingsEditor) isDailyAtATime() bool {
	seconds, err := input.Every(everyInput, form.FieldNamed(e.fields, everyInput).Input())
	isDaily := err == nil && time.Duration(seconds)*time.Second == day
	return isDaily && form.FieldNamed(e.fields, atInput).Input() != ""
}

// durationInputs are the settings whose text is a duration.
var durationInputs = []string{"every", "verify-every", "away"}

// spellOut returns the text of a setting with the unit of a duration in words.
func spellOut(name, text string) string {
	if !slices.Contains(durationInputs, name) {
		return text
	}
	return spellDuration(text)
}

// spellDuration turns "5m" into "5 minutes". It returns any other text unchanged.
func spellDuration(text string) string {
	for suffix, unit := range map[string]string{"s": "second", "m": "minute", "h": "hour", "d": "day"} {
		number, hasUnit := strings.CutSuffix(text, suffix)
		if n, err := strconv.ParseInt(number, 10, 64); hasUnit && err == nil {
			return quantity.Count(n, unit)
		}
	}
	return text
}

// describeSettings lists the settings other than the schedule.
func describeSettings(settings task.Settings, localOnly bool) (facts []control.Fact) {
	e := editSettings(settings, localOnly)
	for _, f := range e.fields {
		switch {
		case f.Kind == form.KeepField:
			facts = append(facts, control.Fact{Name: f.Label, Text: phrase.Of(form.DescribeKeep(f.Value))})
		case !slices.Contains(e.schedules, f):
			facts = append(facts, control.Fact{Name: f.Label, Text: phrase.Of(strings.ReplaceAll(f.Value, ",", ", "))})
		}
	}
	return append(facts, ignoreFacts(settings)...)
}

// settings returns the settings after the edit, once the fields are read.
func (e *settingsEditor) settings() task.Settings { return e.patch.Apply(e.current) }
