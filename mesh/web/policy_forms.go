package web

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"btrmesh/internal/input"
	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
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

func newPolicyEditor(p control.Policy) (*policyEditor, []*field) {
	e := &policyEditor{
		req:      control.SetPolicy{Name: p.Name, ReplaceAfterSeconds: new(int64)},
		settings: editSettings(p.TaskSettings, false),
		copies:   p.Copies,
	}
	return e, append([]*field{{
		Name: "copies", Label: "Copies", Value: strconv.FormatInt(p.Copies, 10), Default: strconv.FormatInt(p.Copies, 10),
		Help: "Each copy is on a different appliance.", read: into(&e.req.Copies, input.Count),
	}, {
		Name: "targets", Label: "Fixed targets", Value: strings.Join(p.To, ", "), read: into(&e.req.To, words),
		Help:  "For example nas-b, nas-c:tank. Replaces the number of copies.",
		codes: []string{control.CodeApplianceNotFound, control.CodeSelfTarget},
	}, {
		Name: "shares", Label: "Shares", Kind: linesField, Value: strings.Join(p.Shares, "\n"), read: into(&e.req.Shares, lines),
		Help: "One name or pattern per line, such as home/*. Leave empty for all shares.",
	}, {
		Name: "exclude", Label: "Exclude", Kind: linesField, Value: strings.Join(p.Exclude, "\n"),
		Help: "One name or pattern per line.", read: into(&e.req.Exclude, lines),
	}, {
		Name: "replace-after", Label: "Replace a target after", Value: input.SecondsText(p.ReplaceAfterSeconds),
		Default: input.SecondsText(proposedReplaceAfterSeconds), Help: "How long a target may be offline or full, or off.",
		read: into(e.req.ReplaceAfterSeconds, input.SecondsOrOff),
	}}, e.settings.fields...)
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
		list = append(list, "The number of copies has no effect unless you clear the fixed targets.")
	}
	return list
}

func (s *Server) addPolicy(r *http.Request) (*form, error) {
	others, err := s.otherAppliances(r.Context())
	e, fields := newPolicyEditor(control.Policy{
		Copies:              int64(max(1, min(len(others), proposedCopies))),
		ReplaceAfterSeconds: proposedReplaceAfterSeconds, TaskSettings: defaultSettings(false),
	})
	for _, f := range fields {
		f.Advanced = f.Name != "copies" && f.Name != "every"
	}
	name := &field{
		Name: "name", Label: "Policy name", Value: "everything", read: into(&e.req.Name, required),
		codes: []string{control.CodeBadName, control.CodePolicyExists},
	}
	add := func(ctx context.Context, dry control.Dry) (control.PolicyChange, error) {
		req := e.request(dry)
		if req.Set.EverySeconds == nil && req.Set.Schedule == nil {
			req.Set.EverySeconds = new(int64(defaultEverySeconds))
		}
		return s.API.AddPolicy(ctx, req)
	}
	return &form{
		Title: "Protect shares", Button: "Protect shares", Fields: append([]*field{name}, fields...),
		Intro: []string{"A policy copies all shares to other appliances, including nested shares and those you create later."},
		preview: func(ctx context.Context) ([]control.Fact, error) {
			change, err := add(ctx, dryRun)
			return s.describePolicyChange(change), err
		},
		warn: func(context.Context) ([]string, error) { return e.warnings(), nil },
		submit: func(ctx context.Context) (outcome, error) {
			change, err := add(ctx, control.Dry{})
			return policyAdded(change), err
		},
	}, err
}

func policyAdded(change control.PolicyChange) outcome {
	return outcome{Notice: "Added policy " + change.Policy.Name, next: policyURL(change.Policy.Name)}
}

// describePolicyChange lists the effects of a change after their total.
func (s *Server) describePolicyChange(change control.PolicyChange) []control.Fact {
	if change.Policy.Name == "" { // the request failed
		return nil
	}
	var bytes int64
	for _, p := range change.Placed {
		bytes += p.EstimateBytes
	}
	total := fmt.Sprintf("%s, %s, about %s to send", control.Count(int64(len(change.Policy.Selected)), "share"),
		control.Count(int64(len(change.Placed)), "new task"), s.style().Units.Size(bytes))
	return append([]control.Fact{{Name: "total", Text: total}}, s.style().PolicyChange(change)...)
}

func (s *Server) editPolicy(r *http.Request) (*form, error) {
	p, err := s.API.Policy(r.Context(), control.PolicyRequest{Policy: param(r, "policy")})
	e, fields := newPolicyEditor(p)
	return &form{
		Title: "Settings of " + p.Name, Button: "Save", Fields: fields,
		Intro: []string{"Changes also apply to the tasks of this policy. Clear a field to return to its default."},
		preview: func(ctx context.Context) ([]control.Fact, error) {
			change, err := s.API.EditPolicy(ctx, e.request(dryRun))
			return s.describePolicyChange(change), err
		},
		warn: func(ctx context.Context) ([]string, error) {
			change, err := s.API.EditPolicy(ctx, e.request(dryRun))
			return append(e.warnings(), say.PolicyLosses(change)...), err
		},
		submit: func(ctx context.Context) (outcome, error) {
			_, err := s.API.EditPolicy(ctx, e.request(control.Dry{}))
			return done("Saved the settings."), err
		},
	}, err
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
		Intro:  []string{"Its tasks are archived unless you keep them. No replica or snapshot is deleted."},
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
		Intro: []string{"Paste policies, tasks and grants in the format of Export. You will be asked to confirm the changes."},
		Fields: []*field{{
			Name: "toml", Label: "Configuration", Kind: linesField, read: into(&document, verbatim),
			codes: []string{control.CodeUsage},
		}},
		warn: func(ctx context.Context) ([]string, error) {
			would, err := s.API.Apply(ctx, control.Apply{TOML: document, Dry: dryRun})
			return append(factLines(would.Changes), would.Warnings...), err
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
