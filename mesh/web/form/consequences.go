package form

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"btrmesh/internal/hint"
)

// Consequences is what a form that changes live data shows before it acts.
type Consequences struct {
	Shares   []ShareChoice
	Cautions hint.List // about what may be lost, or should be done first

	Plan          *RestorePreview // nil if nothing is restored
	Changes, Kept []string
	Undo          string

	// Identity describes the plan without the figures that change while the shares are in use. The form
	// acts only if the user has seen the same.
	Identity []string
}

// ShareChoice is a checkbox for a share.
type ShareChoice struct {
	Value, Label string
	Checked      bool
	Note         string
	Failed       bool
}

// explainFunc plans an action without causing it. The consequences may accompany an error.
type explainFunc func(context.Context) (*Consequences, error)

// The parameters of the checkboxes. The first may also have one share per line.
const (
	SharesParam  = "shares"
	offeredParam = "offered" // repeats every checkbox, because browsers do not send the cleared ones
)

// ShareSelection is the state of the checkboxes in a request.
type ShareSelection struct {
	Chosen  []string // none: the operation's default, unless isEmpty
	Offered []string
}

func SelectionOf(values url.Values) ShareSelection {
	chosen, _ := Lines("", strings.Join(values[SharesParam], "\n"))
	return ShareSelection{Chosen: chosen, Offered: values[offeredParam]}
}

// IsEmpty reports whether the user has cleared every checkbox.
func (s ShareSelection) IsEmpty() bool { return len(s.Chosen) == 0 && len(s.Offered) > 0 }

// Choices returns the planned shares, and the offered ones that the plan lacks.
func (s ShareSelection) Choices(planned []ShareChoice) []ShareChoice {
	others := s.Offered
	if len(planned) == 0 {
		others = slices.Concat(others, s.Chosen)
	}
	for _, value := range others {
		if !slices.ContainsFunc(planned, func(c ShareChoice) bool { return c.Value == value }) {
			planned = append(planned, ShareChoice{Value: value, Label: value, Checked: slices.Contains(s.Chosen, value)})
		}
	}
	slices.SortFunc(planned, func(a, b ShareChoice) int { return strings.Compare(a.Value, b.Value) })
	return withoutCommonPool(planned)
}

// withoutCommonPool removes the pool from the labels if it is the same in all.
func withoutCommonPool(choices []ShareChoice) []ShareChoice {
	if len(choices) == 0 {
		return nil
	}
	pool, _, hasPool := strings.Cut(choices[0].Label, ":")
	if !hasPool || slices.ContainsFunc(choices, func(c ShareChoice) bool { return !strings.HasPrefix(c.Label, pool+":") }) {
		return choices
	}
	for i := range choices {
		choices[i].Label = strings.TrimPrefix(choices[i].Label, pool+":")
	}
	return choices
}

// RestorePreview is the plan of a restore as a form shows it.
type RestorePreview struct {
	Rows     []RestoreRow
	Steps    []string // sentences below the table
	Cautions hint.List
	IsFolded bool // the form lists the shares already, and no row needs attention
}

// RestoreRow is one share or nested subvolume.
type RestoreRow struct {
	Share, AsOf, From, Size, Action string
	IsDoubtful                      bool
}
