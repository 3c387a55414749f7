package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"btrmesh/mesh/control"
)

// protectShare creates or extends a policy for some shares, or for all.
func (s *Server) protectShare(r *http.Request) (*form, error) {
	names := slices.DeleteFunc(strings.Split(param(r, "share"), "\n"), func(name string) bool { return name == "" })
	share := cmp.Or(strings.Join(names, ", "), "all shares")
	req := control.Protect{SetPolicy: control.SetPolicy{Dry: dryRun}, Names: names}
	// The share may join a policy, whose settings the form then starts with. The preview reports a refusal.
	current := defaultSettings(false)
	hasPolicy := false
	if proposal, err := s.API.Protect(r.Context(), req); err == nil {
		current = proposal.Policy.TaskSettings
		hasPolicy = !proposal.Created
	}
	choices, err := s.policyChoices(r.Context())
	if err != nil {
		return nil, err
	}
	var fields []*field
	if len(choices.vaults) > 0 {
		target := protectTargetField(choices, hasPolicy, &req.To)
		fields = append(fields, target)
		current = proposeFor([]string{cmp.Or(param(r, "to"), target.Value)}, current)
	}
	settings := editSettings(current, false)
	fields = append(fields, settings.collapsed()...)
	protect := func(ctx context.Context, dry control.Dry) (control.Protected, error) {
		req.Set = settings.settings().FullPatch() // an edit may lead to another policy, with other defaults
		req.Dry = dry
		return s.API.Protect(ctx, req)
	}
	return &form{
		Title: "Protect " + share, Button: "Protect", Fields: fields,
		preview: func(ctx context.Context) ([]control.Fact, error) {
			change, err := protect(ctx, dryRun)
			if err != nil {
				return nil, err
			}
			facts := append([]control.Fact{{Name: "policy", Text: change.Policy.Name}}, s.describePolicyChange(change.PolicyChange)...)
			if len(change.OtherTasks) > 0 {
				facts = append(facts, control.Fact{Name: "unchanged", Text: someNames(change.OtherTasks) + ", which no policy manages"})
			}
			if change.Created {
				return facts, nil
			}
			return append(facts, s.locale().pruningFacts(change.Prunes)...), nil
		},
		warn: func(ctx context.Context) ([]string, error) {
			change, err := protect(ctx, dryRun)
			return s.locale().pruningWarnings(change.Prunes), err
		},
		submit: func(ctx context.Context) (outcome, error) {
			change, err := protect(ctx, control.Dry{})
			return outcome{Notice: "Policy " + change.Policy.Name + " protects " + share, next: policyURL(change.Policy.Name)}, err
		},
	}, nil
}

// protectTargetField lets the user name a place. It is needed once there is a vault, which btrmesh never chooses itself.
func protectTargetField(choices policyChoices, hasPolicy bool, to *[]string) *field {
	automatic := option{"", "Let btrmesh choose the appliances"}
	if hasPolicy {
		automatic.Label = "The places of the present policy"
	}
	options := append([]option{automatic}, choices.placeOptions(nil)...)
	f := &field{Name: "to", Label: "Copy to", Kind: selectField, Options: options, read: into(to, lines)}
	if proposed := choices.proposedTargets(); len(proposed) > 0 && !hasPolicy {
		f.Value = proposed[0]
	}
	return f
}
