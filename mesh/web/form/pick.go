package form

import (
	"net/url"
	"slices"
	"strings"

	"btrmesh/internal/problem"
)

// PickField shows a list of names as checkboxes. Names without a checkbox, such as patterns, stay text.
const PickField fieldKind = "pick"

// PickGroup is the fieldGroup of a PickField.
type PickGroup struct {
	// Any and Some label the choice between an empty list and the ticked names. They are empty if there is no such choice.
	Any, Some string
	Other     string // labels the text

	Offered    []Option
	Current    []string
	IsOrdered  bool // the order of the typed names has a meaning
	wantsSome  bool // the request chose Some
	ParseNames func(what, text string) ([]string, error)
}

// NewPickField returns a field that edits the names in current and stores them in to.
func NewPickField(name, label string, g *PickGroup, to *[]string) *Field {
	return &Field{
		Name: name, Label: label, Kind: PickField, Group: g, Value: strings.Join(g.Current, "\n"),
		Read: func(what, text string) error {
			names, err := g.ParseNames(what, text)
			if err == nil && g.wantsSome && len(names) == 0 {
				return problem.Usage("nothing is ticked. Tick at least one, or choose “%s”.", g.Any)
			}
			*to = names
			return err
		},
	}
}

func (g *PickGroup) Join(inputs url.Values) string {
	if inputs.Get("mode") == "any" {
		return ""
	}
	g.wantsSome = inputs.Get("mode") == "some"
	names := slices.Concat(inputs["ticked"], g.split(inputs.Get("other")))
	// The order of the checkboxes is no edit.
	position := func(name string) int {
		if i := slices.Index(g.Current, name); i >= 0 {
			return i
		}
		return len(g.Current)
	}
	slices.SortStableFunc(names, func(a, b string) int { return position(a) - position(b) })
	return strings.Join(slices.Compact(names), "\n")
}

func (g *PickGroup) isSame(a, b string) bool {
	if g.IsOrdered {
		return slices.Equal(g.split(a), g.split(b))
	}
	return slices.Equal(slices.Sorted(slices.Values(g.split(a))), slices.Sorted(slices.Values(g.split(b))))
}

func (g *PickGroup) forget() { g.wantsSome = false }

func (g *PickGroup) split(text string) []string {
	names, _ := g.ParseNames("", text) // the parsers of lists accept all text
	return names
}

// picked is the state of the inputs of a PickField.
type picked struct {
	IsSome  bool
	Options []pickedOption
	Other   string
}

type pickedOption struct {
	Option
	Ticked bool
}

// Picked returns the state of the inputs for the text of a field.
func (g *PickGroup) Picked(text string) picked {
	names := g.split(text)
	p := picked{IsSome: g.wantsSome || len(names) > 0}
	for _, o := range g.Offered {
		p.Options = append(p.Options, pickedOption{o, slices.Contains(names, o.Value)})
		names = slices.DeleteFunc(names, func(name string) bool { return name == o.Value })
	}
	p.Other = strings.Join(names, "\n")
	return p
}
