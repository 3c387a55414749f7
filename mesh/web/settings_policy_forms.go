package web

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
	"btrmesh/state/task"
)

// The proposals for a new policy.
const (
	proposedCopies              = 2
	proposedReplaceAfterSeconds = 3 * 24 * 3600
)

// policyEditor is the input of the forms that add and edit a policy.
type policyEditor struct {
	req      control.SetPolicy
	settings *settingsEditor
	copies   int64 // before the edit
}

func newPolicyEditor(p control.Policy, choices policyChoices) (*policyEditor, []*form.Field) {
	e := &policyEditor{
		req:      control.SetPolicy{Name: p.Name, ReplaceAfterSeconds: new(int64)},
		settings: editSettings(p.TaskSettings, false),
		copies:   p.Copies,
	}
	if len(choices.vaults) > 0 {
		e.settings.offerIgnore()
	}
	const patterns = "Other names or patterns, such as home/*"
	shares := form.NewPickField("shares", "What to copy", &form.PickGroup{
		Any: "All shares, also those created later", Some: "Only some shares", Other: patterns,
		Offered: choices.shareOptions(p.Shares), Current: p.Shares, ParseNames: form.Lines,
	}, &e.req.Shares)
	placeOptions := choices.placeOptions(p.To)
	places := form.NewPickField("targets", "Places", &form.PickGroup{
		Any: "Let btrmesh choose the appliances", Some: "Only some places", Other: "Other places, such as nas-c:usb",
		Offered: placeOptions, Current: p.To, ParseNames: placeNames(placeOptions, p.To),
	}, &e.req.To)
	places.Codes = []string{problem.CodeApplianceNotFound, problem.CodeSelfTarget}
	places.Advanced = p.Name != "" // a new policy has to say where
	copies := &form.Field{
		Name: "copies", Label: "Copies", Advanced: true, Value: strconv.FormatInt(p.Copies, 10), Default: strconv.FormatInt(p.Copies, 10),
		Help: "Each copy is on a different appliance.", Read: form.Into(&e.req.Copies, input.Count),
	}
	exclude := form.NewPickField("exclude", "Leave out", &form.PickGroup{
		Other: patterns, Offered: choices.shareOptions(p.Exclude), Current: p.Exclude, ParseNames: form.Lines,
	}, &e.req.Exclude)
	exclude.Advanced = len(p.Exclude) == 0
	replace := &form.Field{
		Name: "replace-after", Label: "Replace a place after", Value: spellDuration(input.SecondsText(p.ReplaceAfterSeconds)),
		Default: spellDuration(input.SecondsText(proposedReplaceAfterSeconds)), Advanced: true,
		Help: "How long an appliance may be offline or full before another one gets the copy.",
		Read: form.Into(e.req.ReplaceAfterSeconds, input.SecondsOrOff),
	}
	delays := form.PresetsOf(form.Option{Value: "1d", Label: "1 day"}, form.Option{Value: "3d", Label: "3 days"}, form.Option{Value: "14d", Label: "14 days"}, form.Option{Value: off, Label: "Never"})
	form.AsPresetField(replace, delays, spellDuration, replace.Value)
	return e, slices.Concat([]*form.Field{shares, exclude, places, copies}, e.settings.choices(choices.locale), []*form.Field{replace})
}

// placeNames returns a parser that splits text into words, but keeps a line whole if it is an offered or
// current place. The label of a pool may contain spaces and commas.
func placeNames(options []form.Option, current []string) func(what, text string) ([]string, error) {
	known := slices.Clone(current)
	for _, o := range options {
		known = append(known, o.Value)
	}
	return func(_, text string) ([]string, error) {
		names := []string{}
		for line := range strings.Lines(text) {
			line = strings.TrimSpace(line)
			if slices.Contains(known, line) {
				names = append(names, line)
			} else {
				names = append(names, form.SplitWords(line)...)
			}
		}
		return names, nil
	}
}

func (e *policyEditor) request(dry control.Dry) control.SetPolicy {
	req := e.req
	req.All, req.Set, req.Dry = len(req.Shares) == 0, e.settings.patch, dry
	if len(req.To) > 0 {
		req.Copies = 0
	}
	return req
}

func (e *policyEditor) warnings() []string {
	list := form.CommaWarnings(slices.Concat(e.req.Shares, e.req.Exclude))
	if fixed := int64(len(e.req.To)); fixed > 0 && e.req.Copies != e.copies && e.req.Copies != fixed {
		list = append(list, "The number of copies has no effect unless btrmesh chooses the appliances.")
	}
	return list
}

func (s *Server) addPolicy(r *http.Request) (*form.Form, error) {
	choices, err := s.policyChoices(r.Context())
	if err != nil {
		return nil, err
	}
	existing, err := s.API.Policies(r.Context(), control.None{})
	if err != nil {
		return nil, err
	}
	e, fields := newPolicyEditor(control.Policy{
		To:                  choices.proposedTargets(),
		Copies:              int64(max(1, min(choices.acceptingAppliances(), proposedCopies))),
		ReplaceAfterSeconds: proposedReplaceAfterSeconds, TaskSettings: proposeFor(choices.proposedTargets(), defaultSettings(false)),
	}, choices)
	name := &form.Field{
		Name: "name", Label: "Policy name", Value: proposedPolicyName(existing), Advanced: len(existing) == 0,
		Read:  form.Into(&e.req.Name, form.Required),
		Codes: []string{problem.CodeBadName, problem.CodePolicyExists},
	}
	add := func(ctx context.Context, dry control.Dry) (control.PolicyChange, error) {
		req := e.request(dry)
		if req.Set.EverySeconds == nil && req.Set.Schedule == nil {
			req.Set.EverySeconds = new(e.settings.current.EverySeconds)
		}
		return s.API.AddPolicy(ctx, req)
	}
	return &form.Form{
		Title: "Protect shares", Button: "Protect shares", Fields: append([]*form.Field{name}, fields...),
		Intro: []phrase.Text{"A policy keeps copies of your shares up to date, including the shares nested in them."},
		DryRun: func(ctx context.Context) ([]control.Fact, error) {
			change, err := add(ctx, dryRun)
			return s.describePolicyChange(change), err
		},
		Warn: func(context.Context) ([]phrase.Text, error) { return phrase.Each(e.warnings()), nil },
		Submit: func(ctx context.Context) (form.Outcome, error) {
			change, err := add(ctx, control.Dry{})
			return policyAdded(change), err
		},
	}, nil
}

// proposedPolicyName returns a name that no policy has.
func proposedPolicyName(existing []control.Policy) string {
	name := "everything"
	for n := 2; slices.ContainsFunc(existing, func(p control.Policy) bool { return p.Name == name }); n++ {
		name = fmt.Sprint("policy-", n)
	}
	return name
}

func policyAdded(change control.PolicyChange) form.Outcome {
	return form.Outcome{Notice: phrase.Sprintf("Added policy %s", change.Policy.Name), Next: policyURL(change.Policy.Name)}
}

func (s *Server) editPolicy(r *http.Request) (*form.Form, error) {
	p, err := s.API.Policy(r.Context(), control.PolicyRequest{Policy: param(r, "policy")})
	if err != nil {
		return nil, err
	}
	choices, err := s.policyChoices(r.Context())
	if err != nil {
		return nil, err
	}
	e, fields := newPolicyEditor(p, choices)
	edit := func(ctx context.Context, dry control.Dry) (control.PolicyChange, error) {
		if !slices.ContainsFunc(fields, func(f *form.Field) bool { return f.Edited }) && e.settings.patch == (task.Patch{}) {
			return control.PolicyChange{Policy: p, Unchanged: true}, nil
		}
		return s.API.EditPolicy(ctx, e.request(dry))
	}
	return &form.Form{
		Title: "Settings of policy " + p.Name, Button: "Save", Edits: true, Fields: fields,
		Intro: []phrase.Text{phrase.Sprintf("These settings apply to %s. A share that you have given a longer history keeps it.",
			s.locale().policyScope(p))},
		DryRun: func(ctx context.Context) ([]control.Fact, error) {
			change, err := edit(ctx, dryRun)
			if err != nil {
				return nil, err
			}
			return s.locale().describePolicyEdit(p, change), nil
		},
		Warn: func(ctx context.Context) ([]phrase.Text, error) {
			change, err := edit(ctx, dryRun)
			return phrase.Each(append(e.warnings(), s.policyLosses(change)...)), err
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			change, err := edit(ctx, control.Dry{})
			if err != nil || change.Unchanged {
				return form.Done("Nothing changed."), err
			}
			return form.Outcome{Notice: "Saved the settings", Details: factLines(s.locale().describePolicyEdit(p, change))}, nil
		},
	}, nil
}

// policyScope names the copies that a policy keeps.
func (l locale) policyScope(p control.Policy) string {
	places := l.Targets(p.To)
	if len(places) == 0 {
		for _, share := range p.Selected {
			places = append(places, l.Targets(share.Targets)...)
		}
	}
	slices.Sort(places)
	return "the copies" + say.Prefixed(" of ", someNames(p.Shares)) + say.Prefixed(" in ", someNames(slices.Compact(places)))
}

// policyLosses describes the effects of an edit that need confirmation.
func (s *Server) policyLosses(change control.PolicyChange) []string {
	pruning := s.locale().pruningWarnings(change.History.Pruning())
	change.History = nil
	return append(say.PolicyLosses(change), pruning...)
}

func (s *Server) switchPolicy(r *http.Request) (*form.Form, error) {
	req := control.SetPolicy{Name: param(r, "policy"), Enabled: new(param(r, "on") != "")}
	if *req.Enabled {
		return form.OneButton("Enable the policy", s.API.EditPolicy, req), nil
	}
	return form.OneButton("Disable the policy", s.API.EditPolicy, req), nil
}

func (s *Server) removePolicy(r *http.Request) (*form.Form, error) {
	req := control.RemovePolicy{Policy: param(r, "policy")}
	return &form.Form{
		Title: "Remove policy " + req.Policy + "?", Button: "Remove policy", Danger: true,
		Intro: []phrase.Text{
			"Its shares are no longer copied, unless you keep its tasks. No copy or restore point is deleted.",
			"To undo this, add the policy again.",
		},
		Fields: []*form.Field{form.Checkbox("keep-tasks", "Keep its tasks running", &req.KeepTasks)},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.RemovePolicy(ctx, req)
			return form.Outcome{Notice: phrase.Sprintf("Removed policy %s", req.Policy), Next: "/policies"}, err
		},
	}, nil
}

func (s *Server) apply(*http.Request) (*form.Form, error) {
	var document string
	return &form.Form{
		Title: "Apply a configuration", Button: "Apply",
		Intro: []phrase.Text{"Paste the content of an exported file. You see the changes before they apply. Whatever the file omits stays as it is."},
		Fields: []*form.Field{{
			Name: "toml", Label: "Configuration", Kind: form.LinesField, Read: form.Into(&document, form.Verbatim),
			Codes: []string{problem.CodeUsage},
		}},
		Warn: func(ctx context.Context) ([]phrase.Text, error) {
			would, err := s.API.Apply(ctx, control.Apply{TOML: document, Dry: dryRun})
			l := s.locale()
			facts := slices.Concat(would.Changes, l.placementFacts(would.Placed), l.historyFacts(l.EditedHistory(would.History)))
			return append(factLines(facts), would.Warnings...), err
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			applied, err := s.API.Apply(ctx, control.Apply{TOML: document})
			if !applied.Changed {
				return form.Done("Nothing changed."), err
			}
			return form.Outcome{Notice: "Applied the configuration", Details: factLines(applied.Changes)}, err
		},
	}, nil
}
