package web

import (
	"slices"
	"strings"

	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
	"btrmesh/state/task"
)

// The names of the fields that the forms treat specially.
const (
	everyInput       = "every"
	atInput          = "at"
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
var fixedChoices = map[string][]form.Option{
	whenFullInput: {
		{Value: "auto", Label: "Delete the oldest restore points, unless I chose the history"},
		{Value: string(task.Stop), Label: "Stop copying, and warn me"},
		{Value: string(task.Thin), Label: "Delete the oldest restore points"},
	},
	"delta": {{Value: "auto", Label: "Send only the changed parts of files"}, {Value: off, Label: "Send rewritten files whole"}},
}

// usualChoices has the values that are offered for the settings that also take others.
var usualChoices = map[string][]form.Option{
	"verify-every": {
		{Value: "7d", Label: "7 days"},
		{Value: "30d", Label: "30 days"},
		{Value: "90d", Label: "90 days"},
		{Value: off, Label: "Never"},
	},
	awayInput: {
		{Value: off, Label: "It must always be there"},
		{Value: "2d", Label: "2 days"},
		{Value: "7d", Label: "7 days"},
		{Value: "14d", Label: "14 days"},
		{Value: "30d", Label: "30 days"},
	},
	keepAtLeastInput: {
		{Value: "last=2", Label: "The 2 latest restore points"},
		{Value: "7d", Label: "7 days"},
		{Value: "30d", Label: "30 days"},
		{Value: "1y", Label: "1 year"},
	},
}

var (
	usualIntervals = []form.Option{
		{Value: "5m", Label: "Every 5 minutes"},
		{Value: "15m", Label: "Every 15 minutes"},
		{Value: "1h", Label: "Every hour"},
		{Value: "1d", Label: "Every day"},
	}
	usualHistories = []form.Option{
		{Value: "1w", Label: "1 week"},
		{Value: "1mo", Label: "1 month"},
		{Value: "2mo", Label: "2 months"},
		{Value: setting.Defaults(false).KeepTarget, Label: "4 months"},
		{Value: "1y", Label: "1 year"},
		{Value: "2y", Label: "2 years"},
		{Value: "5y", Label: "5 years"},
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
		return form.DescribeKeep(text)
	}
	return spellDuration(text)
}

// mainRetention returns the field for the history that the owner restores from.
func (e *settingsEditor) mainRetention() *form.Field {
	if e.localOnly {
		return form.FieldNamed(e.fields, keepSourceInput)
	}
	return form.FieldNamed(e.fields, keepTargetInput)
}

// collapsed returns the fields, with all but the schedule and the main retention marked as advanced.
func (e *settingsEditor) collapsed() []*form.Field {
	for _, f := range e.fields {
		f.Advanced = f.Name != everyInput && f != e.mainRetention()
		if options, isFixed := fixedChoices[f.Name]; isFixed {
			f.Kind = form.SelectField
			f.Options = options
			f.Help = ""
		}
		if options, hasUsual := usualChoices[f.Name]; hasUsual {
			form.AsPresetField(f, form.PresetsOf(options...), normaliser(f.Name), spellValue(f.Value))
		}
	}
	return e.fields
}

// choices is like collapsed, but asks how often, how far back and what to do in a full place, each with a list.
func (e *settingsEditor) choices(l locale) []*form.Field {
	e.collapsed()
	every := form.FieldNamed(e.fields, everyInput)
	every.Label = "How often"
	form.AsPresetField(every, form.PresetsOf(usualIntervals...), normaliser(everyInput), say.Capital(l.Every(e.current)))
	e.historyChoice()
	if whenFull := form.FieldNamed(e.fields, whenFullInput); whenFull != nil {
		whenFull.Advanced = false
		whenFull.Decision = "Make room"
	}
	return e.fields
}

// historyChoice returns the field of the main retention as a list.
func (e *settingsEditor) historyChoice() *form.Field {
	f := e.mainRetention()
	f.Label = "How far back"
	presets := form.PresetsOf(usualHistories...)
	if !e.localOnly {
		presets = append(presets, form.Preset{
			Value: fitsPreset, Label: fitsLabel, Text: fitsRules, IsConditional: e.current.WhenFull != task.Thin,
		})
	}
	e.history = form.AsPresetField(f, presets, normaliser(keepTargetInput), form.DescribeKeep(f.Value))
	readRules := f.Read
	f.Read = func(what, text string) error {
		if e.hasChosenFits() && e.current.WhenFull != task.Thin {
			e.patch.WhenFull = new(task.Thin)
		}
		return readRules(what, text)
	}
	return f
}

// hasChosenFits reports whether the request has chosen "as far back as fits", which hides the choice for a full place.
func (e *settingsEditor) hasChosenFits() bool {
	return e.history != nil && e.history.Chosen == fitsPreset
}
