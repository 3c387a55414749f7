package web

import (
	"slices"
	"strings"

	"btrmesh/mesh/core/setting"
	"btrmesh/state/task"
)

// The names of the fields that the forms treat specially.
const (
	everyInput       = "every"
	keepSourceInput  = "keep-source"
	keepTargetInput  = "keep-target"
	whenFullInput    = "when-full"
	keepAtLeastInput = "keep-at-least"
	awayInput        = "away"
)

// The choice "as far back as fits" is the retention 600mo with thinning. Nothing else records it.
const (
	fitsPreset = "fits"
	fitsLabel  = "As far back as fits"
	fitsRules  = "last=24,hourly=24,daily=14,weekly=8,monthly=602"
)

// keepsWhatFits reports whether settings are those of the choice "as far back as fits".
func keepsWhatFits(s task.Settings) bool { return s.KeepTarget == fitsRules && s.Thins() }

// fixedChoices has the settings that take one of a few words.
var fixedChoices = map[string][]option{
	whenFullInput: {{string(task.Stop), "Stop copying, and warn me"}, {string(task.Thin), "Delete the oldest restore points"}},
	"delta":       {{"auto", "Send only the changed parts of files"}, {off, "Send rewritten files whole"}},
}

// usualChoices has the values that are offered for the settings that also take others.
var usualChoices = map[string][]option{
	"verify-every":   {{"7d", "7 days"}, {"30d", "30 days"}, {"90d", "90 days"}, {off, "Never"}},
	awayInput:        {{off, "It must always be there"}, {"2d", "2 days"}, {"7d", "7 days"}, {"14d", "14 days"}, {"30d", "30 days"}},
	keepAtLeastInput: {{"last=2", "The 2 latest restore points"}, {"7d", "7 days"}, {"30d", "30 days"}, {"1y", "1 year"}},
}

var (
	usualIntervals = []option{{"5m", "Every 5 minutes"}, {"15m", "Every 15 minutes"}, {"1h", "Every hour"}, {"1d", "Every day"}}
	usualHistories = []option{
		{"1w", "1 week"},
		{"1mo", "1 month"},
		{"2mo", "2 months"},
		{setting.Defaults(false).KeepTarget, "4 months"},
		{"1y", "1 year"},
		{"2y", "2 years"},
		{"5y", "5 years"},
	}
)

// normaliser returns a function that spells the text of a setting as a form shows it. It leaves invalid text as it is.
func normaliser(name string) func(string) string {
	inputs := setting.Inputs()
	in := inputs[slices.IndexFunc(inputs, func(in setting.Input) bool { return in.Name == name })]
	return func(text string) string {
		var patch task.Patch
		if err := in.Read(&patch, name, text); err != nil {
			return text
		}
		return spellOut(name, in.Text(patch.Apply(task.Settings{})))
	}
}

// spellValue puts a duration or the rules of a retention policy into words.
func spellValue(text string) string {
	if strings.Contains(text, "=") {
		return describeKeep(text)
	}
	return spellDuration(text)
}

// mainRetention returns the field for the history that the owner restores from.
func (e *settingsEditor) mainRetention() *field {
	if e.localOnly {
		return fieldNamed(e.fields, keepSourceInput)
	}
	return fieldNamed(e.fields, keepTargetInput)
}

// collapsed returns the fields, with all but the schedule and the main retention marked as advanced.
func (e *settingsEditor) collapsed() []*field {
	for _, f := range e.fields {
		f.Advanced = f.Name != everyInput && f != e.mainRetention()
		if options, isFixed := fixedChoices[f.Name]; isFixed {
			f.Kind = selectField
			f.Options = options
			f.Help = ""
		}
		if options, hasUsual := usualChoices[f.Name]; hasUsual {
			asPresetField(f, presetsOf(options...), normaliser(f.Name), spellValue(f.Value))
		}
	}
	return e.fields
}

// choices is like collapsed, but asks how often, how far back and what to do in a full place, each with a list.
func (e *settingsEditor) choices(l locale) []*field {
	e.collapsed()
	every := fieldNamed(e.fields, everyInput)
	every.Label = "How often"
	asPresetField(every, presetsOf(usualIntervals...), normaliser(everyInput), capital(l.Every(e.current)))
	e.historyChoice()
	if whenFull := fieldNamed(e.fields, whenFullInput); whenFull != nil {
		whenFull.Advanced = false
		whenFull.decision = "Make room"
	}
	return e.fields
}

// historyChoice returns the field of the main retention as a list.
func (e *settingsEditor) historyChoice() *field {
	f := e.mainRetention()
	f.Label = "How far back"
	presets := presetsOf(usualHistories...)
	if !e.localOnly {
		presets = append(presets, preset{option{fitsPreset, fitsLabel}, fitsRules, !e.current.Thins()})
	}
	e.history = asPresetField(f, presets, normaliser(keepTargetInput), describeKeep(f.Value))
	readRules := f.read
	f.read = func(what, text string) error {
		if e.hasChosenFits() && !e.current.Thins() {
			e.patch.WhenFull = new(task.Thin)
		}
		return readRules(what, text)
	}
	return f
}

// hasChosenFits reports whether the request has chosen "as far back as fits", which hides the choice for a full place.
func (e *settingsEditor) hasChosenFits() bool {
	return e.history != nil && e.history.chosen == fitsPreset
}
