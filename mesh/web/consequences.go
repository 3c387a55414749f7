package web

import (
	"context"
	"net/url"
	"slices"
	"strings"
)

// consequences is what a form that changes live data shows before it acts.
type consequences struct {
	Shares   []shareChoice
	Cautions []string // hints about what may be lost, or should be done first

	Plan          *restorePreview // nil if nothing is restored
	Changes, Kept []string
	Undo          string

	// identity describes the plan without the figures that change while the shares are in use. The form
	// acts only if the user has seen the same.
	identity []string
}

// shareChoice is a checkbox for a share.
type shareChoice struct {
	Value, Label string
	Checked      bool
	Note         string
	Failed       bool
}

// explainFunc plans an action without causing it. The consequences may accompany an error.
type explainFunc func(context.Context) (*consequences, error)

// The parameters of the checkboxes. The first may also have one share per line.
const (
	sharesParam  = "shares"
	offeredParam = "offered" // repeats every checkbox, because browsers do not send the cleared ones
)

// shareSelection is the state of the checkboxes in a request.
type shareSelection struct {
	chosen  []string // none: the operation's default, unless isEmpty
	offered []string
}

func selectionOf(values url.Values) shareSelection {
	chosen, _ := lines("", strings.Join(values[sharesParam], "\n"))
	return shareSelection{chosen: chosen, offered: values[offeredParam]}
}

// isEmpty reports whether the user has cleared every checkbox.
func (s shareSelection) isEmpty() bool { return len(s.chosen) == 0 && len(s.offered) > 0 }

// choices returns the planned shares, and the offered ones that the plan lacks.
func (s shareSelection) choices(planned []shareChoice) []shareChoice {
	others := s.offered
	if len(planned) == 0 {
		others = slices.Concat(others, s.chosen)
	}
	for _, value := range others {
		if !slices.ContainsFunc(planned, func(c shareChoice) bool { return c.Value == value }) {
			planned = append(planned, shareChoice{Value: value, Label: value, Checked: slices.Contains(s.chosen, value)})
		}
	}
	slices.SortFunc(planned, func(a, b shareChoice) int { return strings.Compare(a.Value, b.Value) })
	return withoutCommonPool(planned)
}

// withoutCommonPool removes the pool from the labels if it is the same in all.
func withoutCommonPool(choices []shareChoice) []shareChoice {
	if len(choices) == 0 {
		return nil
	}
	pool, _, hasPool := strings.Cut(choices[0].Label, ":")
	if !hasPool || slices.ContainsFunc(choices, func(c shareChoice) bool { return !strings.HasPrefix(c.Label, pool+":") }) {
		return choices
	}
	for i := range choices {
		choices[i].Label = strings.TrimPrefix(choices[i].Label, pool+":")
	}
	return choices
}
