package form

import (
	"net/url"
	"strconv"
	"strings"

	"btrmesh/internal/parse"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/text/say"
)

// KeepField shows a retention policy as one number per rule.
const KeepField fieldKind = "keep"

// keepInput is the input for one rule of a retention policy.
type keepInput struct {
	Rule, Label, Value string
	Invalid            bool
}

func newKeepInput(rule string) keepInput {
	if rule == "last" {
		return keepInput{Rule: rule, Label: "Latest"}
	}
	return keepInput{Rule: rule, Label: say.Capital(rule)}
}

// KeepGroup is the fieldGroup of a KeepField.
type KeepGroup struct {
	posted []keepInput // nil if the request gave no numbers
	err    error       // why they are no policy
}

func (g *KeepGroup) Join(inputs url.Values) string {
	var rules []string
	for _, rule := range setting.KeepRules() {
		in := newKeepInput(rule.Name)
		in.Value = inputs.Get(in.Rule)
		count, isValid := parseKeepCount(in.Value)
		in.Invalid = !isValid
		g.posted = append(g.posted, in)
		switch {
		case in.Invalid:
			g.err = problem.Usage("%s must be a whole number from 0 to %d.", in.Label, setting.MaxKeepCount)
		case count > 0:
			rules = append(rules, in.Rule+"="+strconv.Itoa(count))
		}
	}
	if g.err == nil && len(rules) == 0 {
		g.err = problem.Usage("give at least one number above 0.")
		g.posted[0].Invalid = true
	}
	return input.KeepText(strings.Join(rules, ","))
}

func (*KeepGroup) isSame(a, b string) bool { return a == b }

func (g *KeepGroup) forget() { *g = KeepGroup{} }

// parseKeepCount takes a blank input for 0.
func parseKeepCount(text string) (count int, isValid bool) {
	text = parse.Normalize(text)
	if text == "" {
		return 0, true
	}
	count, err := strconv.Atoi(text)
	return count, err == nil && count >= 0 && count <= setting.MaxKeepCount
}

// Inputs returns the numbers for the text of a field. It returns nil if they cannot express the text, which the form
// then shows as it is.
func (g *KeepGroup) Inputs(text string) []keepInput {
	if g.posted != nil {
		return g.posted
	}
	return keepInputs(text)
}

// KeepInputs returns the numbers of a KeepField, or of the presetField that it has become.
func (f *Field) KeepInputs() []keepInput { return f.counts.Inputs(f.Value) }

func keepInputs(policy string) []keepInput {
	counts, err := setting.KeepCounts(policy)
	if err != nil {
		return nil
	}
	inputs := make([]keepInput, len(counts))
	for i, c := range counts {
		inputs[i] = newKeepInput(c.Name)
		if c.Count > 0 {
			inputs[i].Value = strconv.Itoa(c.Count)
		}
	}
	return inputs
}

// AsKeepField turns a field for the text of a retention policy into a KeepField.
func AsKeepField(f *Field) {
	group := new(KeepGroup)
	if inputs := keepInputs(f.Value); inputs != nil { // so that unchanged numbers are no edit
		values := url.Values{}
		for _, in := range inputs {
			values.Set(in.Rule, in.Value)
		}
		f.Value = new(KeepGroup).Join(values)
	}
	readText := f.Read
	f.Kind = KeepField
	f.Group = group
	f.counts = group
	f.Read = func(what, text string) error {
		if group.err != nil {
			return group.err
		}
		return readText(what, text)
	}
}

// DescribeKeep returns a policy in words, such as "24 latest, 14 daily".
func DescribeKeep(policy string) string {
	inputs := keepInputs(policy)
	if inputs == nil {
		return policy
	}
	var rules []string
	for _, in := range inputs {
		if in.Value != "" {
			rules = append(rules, in.Value+" "+strings.ToLower(in.Label))
		}
	}
	return strings.Join(rules, ", ")
}
