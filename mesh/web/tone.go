package web

import (
	"fmt"
	"html/template"

	"btrmesh/mesh/web/form"
)

// tone is the CSS class that colours a state.
type tone string

const (
	good tone = "good"
	busy tone = "busy"
	warn tone = "warn"
	bad  tone = "bad"
	idle tone = "idle"
)

// Icon returns the name of the icon that tells the tone apart without its colour.
func (t tone) Icon() string {
	switch t {
	case good:
		return "check"
	case busy:
		return "sync"
	case warn:
		return "alert"
	case bad:
		return "cross"
	case idle:
	}
	return "minus"
}

// icon draws a symbol of the sprite.
func icon(name string) template.HTML {
	const markup = `<svg class="i" aria-hidden="true"><use href="#i-%s"/></svg>`
	return template.HTML(fmt.Sprintf(markup, template.HTMLEscapeString(name))) //nolint:gosec // escaped
}

// mark shows text with the icon and colour of a tone.
func mark(t tone, text string) template.HTML {
	const markup = `<span class="state %s">%s%s</span>`
	escape := template.HTMLEscapeString
	return template.HTML(fmt.Sprintf(markup, escape(string(t)), icon(t.Icon()), escape(text))) //nolint:gosec // escaped
}

// toneOf returns the colour of a result.
func toneOf(o *form.Outcome) tone {
	if o.IsWarning {
		return warn
	}
	return good
}
