package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// protectShare creates or extends a policy for some shares, or for all.
func (s *Server) protectShare(r *http.Request) (*form.Form, error) {
	names := slices.DeleteFunc(strings.Split(param(r, "share"), "\n"), func(name string) bool { return name == "" })
	share := cmp.Or(strings.Join(names, ", "), param(r, "pattern"), "all shares")
	req := control.Protect{Name: param(r, "policy"), All: len(names) == 0, Dry: dryRun, Names: names}
	if pattern := param(r, "pattern"); pattern != "" {
		req.All = false
		req.Shares = []string{pattern}
	}
	if to := param(r, "to"); to != "" {
		req.To = []string{to}
	}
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
	var fields []*form.Field
	if unused := s.API.Destinations(r.Context()); len(choices.vaults) > 0 || len(unused) > 0 || len(req.To) > 0 {
		target := protectTargetField(choices, unused, hasPolicy, &req.To)
		if r.Form.Has(target.Name) { // it selects the stored values, and is none itself
			target.Value = param(r, target.Name)
		}
		fields = append(fields, target)
		if !hasPolicy { // a policy keeps its interval
			current = proposeFor([]string{target.Value}, current)
		}
	}
	settings := editSettings(current, false)
	if mayChooseVault := len(fields) > 0; mayChooseVault {
		settings.offerIgnore()
	}
	fields = append(fields, settings.choices(s.locale())...)
	protect := func(ctx context.Context, dry control.Dry) (control.Protected, error) {
		req.Set = settings.patch
		req.Initial = new(settings.settings()) // an edit may lead to another policy, with other defaults
		req.Dry = dry
		return s.API.Protect(ctx, req)
	}
	return &form.Form{
		Title: "Protect " + share, Button: "Protect", Edits: true, Fields: fields,
		DryRun: func(ctx context.Context) ([]control.Fact, error) {
			change, err := protect(ctx, dryRun)
			if err != nil {
				return nil, err
			}
			if say.OnlyEditsCopies(change) {
				return s.describeCopyEdits(change), nil
			}
			facts := slices.Concat([]control.Fact{{Name: "policy", Text: phrase.Of(change.Policy.Name)}},
				newVaultFacts(change), s.describePolicyChange(change.PolicyChange))
			return append(facts, say.Uncopied(change)...), nil
		},
		Warn: func(ctx context.Context) ([]phrase.Text, error) {
			change, err := protect(ctx, dryRun)
			return phrase.Each(s.locale().pruningWarnings(change.History.Pruning())), err
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			change, err := protect(ctx, control.Dry{})
			if say.OnlyEditsCopies(change) {
				return form.Outcome{
					Notice: phrase.Sprintf("Saved the settings of %s", share), Details: factLines(s.describeCopyEdits(change)), Next: "/shares",
				}, err
			}
			return leadToSheet(form.Outcome{
				Notice: phrase.Sprintf("Policy %s protects %s", change.Policy.Name, share), Next: policyURL(change.Policy.Name),
			}, change), err
		},
	}, nil
}

// describeCopyEdits lists the settings that change in existing copies.
func (s *Server) describeCopyEdits(change control.Protected) []control.Fact {
	if facts := s.locale().changeFacts(change.History); len(facts) > 0 {
		return facts
	}
	return nothingChanges()
}

// protectTargetField lets the user name a place. It is needed once there is a vault or a disk, which btrmesh never chooses itself.
func protectTargetField(choices policyChoices, unused []control.Destination, hasPolicy bool, to *[]string) *form.Field {
	automatic := form.Option{Value: "", Label: "Let btrmesh choose the appliances"}
	if hasPolicy {
		automatic.Label = "The places of the present policy"
	}
	options := append([]form.Option{automatic}, choices.placeOptions(*to)...)
	for _, d := range unused {
		if d.Kind == control.DestinationDisk || (d.Kind == control.DestinationPool && slices.Contains(*to, d.To)) {
			options = append(options, diskOption(d))
		}
	}
	f := &form.Field{Name: "to", Label: "Copy to", Kind: form.SelectField, Options: options, Read: form.Into(to, form.Lines)}
	if proposed := choices.proposedTargets(); len(proposed) > 0 && !hasPolicy {
		f.Value = proposed[0]
	}
	return f
}
