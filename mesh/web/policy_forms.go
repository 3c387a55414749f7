package web

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/text/say"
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

func newPolicyEditor(p control.Policy, choices policyChoices) (*policyEditor, []*field) {
	e := &policyEditor{
		req:      control.SetPolicy{Name: p.Name, ReplaceAfterSeconds: new(int64)},
		settings: editSettings(p.TaskSettings, false),
		copies:   p.Copies,
	}
	if len(choices.vaults) > 0 {
		e.settings.offerIgnore()
	}
	const patterns = "Other names or patterns, such as home/*"
	shares := newPickField("shares", "What to copy", &pickGroup{
		Any: "All shares, also those created later", Some: "Only some shares", Other: patterns,
		options: choices.shareOptions(p.Shares), current: p.Shares, parseNames: lines,
	}, &e.req.Shares)
	placeOptions := choices.placeOptions(p.To)
	places := newPickField("targets", "Places", &pickGroup{
		Any: "Let btrmesh choose the appliances", Some: "Only some places", Other: "Other places, such as nas-c:usb",
		options: placeOptions, current: p.To, parseNames: placeNames(placeOptions, p.To),
	}, &e.req.To)
	places.codes = []string{problem.CodeApplianceNotFound, problem.CodeSelfTarget}
	places.Advanced = p.Name != "" // a new policy has to say where
	copies := &field{
		Name: "copies", Label: "Copies", Advanced: true, Value: strconv.FormatInt(p.Copies, 10), Default: strconv.FormatInt(p.Copies, 10),
		Help: "Each copy is on a different appliance.", read: into(&e.req.Copies, input.Count),
	}
	exclude := newPickField("exclude", "Leave out", &pickGroup{
		Other: patterns, options: choices.shareOptions(p.Exclude), current: p.Exclude, parseNames: lines,
	}, &e.req.Exclude)
	exclude.Advanced = len(p.Exclude) == 0
	replace := &field{
		Name: "replace-after", Label: "Replace a place after", Value: spellDuration(input.SecondsText(p.ReplaceAfterSeconds)),
		Default: spellDuration(input.SecondsText(proposedReplaceAfterSeconds)), Advanced: true,
		Help: "How long an appliance may be offline or full before another one gets the copy.",
		read: into(e.req.ReplaceAfterSeconds, input.SecondsOrOff),
	}
	delays := presetsOf(option{"1d", "1 day"}, option{"3d", "3 days"}, option{"14d", "14 days"}, option{off, "Never"})
	asPresetField(replace, delays, spellDuration, replace.Value)
	return e, slices.Concat([]*field{shares, exclude, places, copies}, e.settings.choices(choices.locale), []*field{replace})
}

// placeNames returns a parser that splits text into words, but keeps a line whole if it is an offered or
// current place. The label of a pool may contain spaces and commas.
func placeNames(options []option, current []string) func(what, text string) ([]string, error) {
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
				names = append(names, splitWords(line)...)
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
	list := commaWarnings(slices.Concat(e.req.Shares, e.req.Exclude))
	if fixed := int64(len(e.req.To)); fixed > 0 && e.req.Copies != e.copies && e.req.Copies != fixed {
		list = append(list, "The number of copies has no effect unless btrmesh chooses the appliances.")
	}
	return list
}

func (s *Server) addPolicy(r *http.Request) (*form, error) {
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
	name := &field{
		Name: "name", Label: "Policy name", Value: proposedPolicyName(existing), Advanced: len(existing) == 0, read: into(&e.req.Name, required),
		codes: []string{problem.CodeBadName, problem.CodePolicyExists},
	}
	add := func(ctx context.Context, dry control.Dry) (control.PolicyChange, error) {
		req := e.request(dry)
		if req.Set.EverySeconds == nil && req.Set.Schedule == nil {
			req.Set.EverySeconds = new(e.settings.current.EverySeconds)
		}
		return s.API.AddPolicy(ctx, req)
	}
	return &form{
		Title: "Protect shares", Button: "Protect shares", Fields: append([]*field{name}, fields...),
		Intro: []string{"A policy keeps copies of your shares up to date, including the shares nested in them."},
		preview: func(ctx context.Context) ([]control.Fact, error) {
			change, err := add(ctx, dryRun)
			return s.describePolicyChange(change), err
		},
		warn: func(context.Context) ([]string, error) { return e.warnings(), nil },
		submit: func(ctx context.Context) (outcome, error) {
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

func policyAdded(change control.PolicyChange) outcome {
	return outcome{Notice: "Added policy " + change.Policy.Name, next: policyURL(change.Policy.Name)}
}

func (s *Server) editPolicy(r *http.Request) (*form, error) {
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
		if !slices.ContainsFunc(fields, func(f *field) bool { return f.edited }) && e.settings.patch == (task.Patch{}) {
			return control.PolicyChange{Policy: p, Unchanged: true}, nil
		}
		return s.API.EditPolicy(ctx, e.request(dry))
	}
	return &form{
		Title: "Settings of policy " + p.Name, Button: "Save", Fields: fields,
		Intro: []string{"These settings apply to " + s.locale().policyScope(p) + ". A share that you have given a longer history keeps it."},
		preview: func(ctx context.Context) ([]control.Fact, error) {
			change, err := edit(ctx, dryRun)
			if err != nil {
				return nil, err
			}
			return s.locale().describePolicyEdit(p, change), nil
		},
		warn: func(ctx context.Context) ([]string, error) {
			change, err := edit(ctx, dryRun)
			return append(e.warnings(), s.policyLosses(change)...), err
		},
		submit: func(ctx context.Context) (outcome, error) {
			change, err := edit(ctx, control.Dry{})
			if change.Unchanged {
				return done("Nothing changed."), err
			}
			return done("Saved the settings."), err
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
	pruning := s.locale().pruningWarnings(change.Prunes)
	change.Prunes = nil
	return append(say.PolicyLosses(change), pruning...)
}

func (s *Server) switchPolicy(r *http.Request) (*form, error) {
	req := control.SetPolicy{Name: param(r, "policy"), Enabled: new(param(r, "on") != "")}
	if *req.Enabled {
		return button("Enable the policy", s.API.EditPolicy, req), nil
	}
	return button("Disable the policy", s.API.EditPolicy, req), nil
}

func (s *Server) removePolicy(r *http.Request) (*form, error) {
	req := control.RemovePolicy{Policy: param(r, "policy")}
	return &form{
		Title: "Remove policy " + req.Policy + "?", Button: "Remove policy", Danger: true,
		Intro: []string{
			"Its shares are no longer copied, unless you keep its tasks. No copy or restore point is deleted.",
			"To undo this, add the policy again.",
		},
		Fields: []*field{checkbox("keep-tasks", "Keep its tasks running", &req.KeepTasks)},
		submit: func(ctx context.Context) (outcome, error) {
			_, err := s.API.RemovePolicy(ctx, req)
			return outcome{Notice: "Removed policy " + req.Policy, next: "/policies"}, err
		},
	}, nil
}

func (s *Server) apply(*http.Request) (*form, error) {
	var document string
	return &form{
		Title: "Apply a configuration", Button: "Apply",
		Intro: []string{"Paste the content of an exported file. You see the changes before they apply. Whatever the file omits stays as it is."},
		Fields: []*field{{
			Name: "toml", Label: "Configuration", Kind: linesField, read: into(&document, verbatim),
			codes: []string{problem.CodeUsage},
		}},
		warn: func(ctx context.Context) ([]string, error) {
			would, err := s.API.Apply(ctx, control.Apply{TOML: document, Dry: dryRun})
			l := s.locale()
			return slices.Concat(factLines(would.Changes), factLines(l.historyFacts(l.EditedHistory(would.History))), would.Warnings), err
		},
		submit: func(ctx context.Context) (outcome, error) {
			applied, err := s.API.Apply(ctx, control.Apply{TOML: document})
			if !applied.Changed {
				return done("Nothing changed."), err
			}
			return outcome{Notice: "Applied the configuration", Details: factLines(applied.Changes)}, err
		},
	}, nil
}
