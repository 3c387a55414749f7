package web

import (
	"cmp"
	"net/url"
	"slices"
)

// presetField offers the usual values of a setting in a list, and shows the inputs for any other value on request.
const presetField fieldKind = "preset"

// The options of a presetField that are not named after their text.
const (
	currentPreset = "current" // a setting that matches no other option
	otherPreset   = "other"
)

// preset is an option that stands for the text of a field.
type preset struct {
	option
	text string
	// isConditional means that the text alone does not select the option, because it also stands for another setting.
	isConditional bool
}

// presetGroup is the fieldGroup of a presetField.
type presetGroup struct {
	Counts *keepGroup // the inputs for another value; nil for a line of text

	presets   []preset
	normalise func(text string) string
	chosen    string // the option that the request has chosen, if any
}

// asPresetField turns a text field or a keepField into a presetField. normalise returns the usual spelling of a text.
// currentLabel describes the present value, which becomes an option if it is none.
func asPresetField(f *field, presets []preset, normalise func(string) string, currentLabel string) *presetGroup {
	g := &presetGroup{Counts: f.counts, presets: presets, normalise: normalise}
	if i := g.index(f.Value); i >= 0 {
		g.presets[i].text = f.Value // so that another spelling is no edit
	} else {
		g.presets = slices.Insert(presets, 0, preset{option: option{currentPreset, currentLabel}, text: f.Value})
	}
	f.Kind = presetField
	f.Group = g
	return g
}

// presetsOf returns options that stand for their own values.
func presetsOf(options ...option) []preset {
	presets := make([]preset, len(options))
	for i, o := range options {
		presets[i] = preset{option: o, text: o.Value}
	}
	return presets
}

func (g *presetGroup) index(text string) int {
	text = g.normalise(text)
	return slices.IndexFunc(g.presets, func(p preset) bool { return !p.isConditional && g.normalise(p.text) == text })
}

func (g *presetGroup) join(inputs url.Values) string {
	g.chosen = cmp.Or(inputs.Get("preset"), otherPreset)
	if i := slices.IndexFunc(g.presets, func(p preset) bool { return p.Value == g.chosen }); i >= 0 {
		return g.presets[i].text
	}
	g.chosen = otherPreset // the other inputs also have the value of an option that is no longer offered
	if g.Counts != nil {
		return g.Counts.join(inputs)
	}
	return inputs.Get("other")
}

// Options returns the list for the text of a field.
func (g *presetGroup) Options(text string) []pickedOption {
	chosen := g.chosen
	if i := g.index(text); chosen == "" && i >= 0 {
		chosen = g.presets[i].Value
	}
	var options []pickedOption
	for _, p := range g.presets {
		options = append(options, pickedOption{p.option, p.Value == chosen})
	}
	return append(options, pickedOption{option{otherPreset, "Other…"}, cmp.Or(chosen, otherPreset) == otherPreset})
}
