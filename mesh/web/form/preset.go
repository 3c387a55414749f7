package form

import (
	"cmp"
	"net/url"
	"slices"
)

// PresetField offers the usual values of a setting in a list, and shows the inputs for any other value on request.
const presetField fieldKind = "preset"

// The options of a PresetField that are not named after their text.
const (
	currentPreset = "current" // a setting that matches no other option
	otherPreset   = "other"
)

// Preset is an option that stands for the text of a field.
type Preset struct {
	Option
	Text string
	// IsConditional means that the text alone does not select the option, because it also stands for another setting.
	IsConditional bool
}

// PresetGroup is the fieldGroup of a PresetField.
type PresetGroup struct {
	Counts *KeepGroup // the inputs for another value; nil for a line of text

	presets   []Preset
	normalise func(text string) string
	Chosen    string // the option that the request has chosen, if any
}

// AsPresetField turns a text field or a keepField into a PresetField. normalise returns the usual spelling of a text.
// currentLabel describes the present value, which becomes an option if it is none.
func AsPresetField(f *Field, presets []Preset, normalise func(string) string, currentLabel string) *PresetGroup {
	g := &PresetGroup{Counts: f.counts, presets: presets, normalise: normalise}
	if i := g.index(f.Value); i >= 0 {
		g.presets[i].Text = f.Value // so that another spelling is no edit
	} else {
		g.presets = slices.Insert(presets, 0, Preset{Option: Option{currentPreset, currentLabel}, Text: f.Value})
	}
	f.Kind = presetField
	f.Group = g
	return g
}

// PresetsOf returns options that stand for their own values.
func PresetsOf(options ...Option) []Preset {
	presets := make([]Preset, len(options))
	for i, o := range options {
		presets[i] = Preset{Option: o, Text: o.Value}
	}
	return presets
}

func (g *PresetGroup) index(text string) int {
	text = g.normalise(text)
	return slices.IndexFunc(g.presets, func(p Preset) bool { return !p.IsConditional && g.normalise(p.Text) == text })
}

func (g *PresetGroup) Join(inputs url.Values) string {
	g.Chosen = cmp.Or(inputs.Get("preset"), otherPreset)
	if i := slices.IndexFunc(g.presets, func(p Preset) bool { return p.Value == g.Chosen }); i >= 0 {
		return g.presets[i].Text
	}
	g.Chosen = otherPreset // the other inputs also have the value of an option that is no longer offered
	if g.Counts != nil {
		return g.Counts.Join(inputs)
	}
	return inputs.Get("other")
}

func (g *PresetGroup) isSame(a, b string) bool { return g.normalise(a) == g.normalise(b) }

func (g *PresetGroup) forget() {
	g.Chosen = ""
	if g.Counts != nil {
		g.Counts.forget()
	}
}

// Options returns the list for the text of a field.
func (g *PresetGroup) Options(text string) []pickedOption {
	chosen := g.Chosen
	if i := g.index(text); chosen == "" && i >= 0 {
		chosen = g.presets[i].Value
	}
	var options []pickedOption
	for _, p := range g.presets {
		options = append(options, pickedOption{p.Option, p.Value == chosen})
	}
	return append(options, pickedOption{Option{otherPreset, "Other…"}, cmp.Or(chosen, otherPreset) == otherPreset})
}
