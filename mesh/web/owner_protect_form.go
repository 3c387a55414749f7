package web

import (
	"context"
	"net/http"
	"strconv"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/web/form"
)

// protectEverywhere protects the shares of all of the owner's appliances.
func (s *Server) protectEverywhere(*http.Request) (*form.Form, error) {
	others, err := s.API.Owner.Others()
	if err != nil {
		return nil, err
	}
	var copies int64
	protect := func(ctx context.Context, dry control.Dry) ([]control.Part[control.Protected], error) {
		return s.API.ProtectEverywhere(ctx, control.Protect{Copies: copies, Dry: dry})
	}
	return &form.Form{
		Title: "Protect all your appliances", Button: "Protect all",
		Intro: []phrase.Text{"Each appliance copies its shares to the others. One that has a policy keeps its choice of shares and settings."},
		Fields: []*form.Field{{
			Name: "copies", Label: "Copies", Value: strconv.Itoa(max(1, min(len(others), proposedCopies))),
			Help: "Each copy is on a different appliance.", Read: form.Into(&copies, input.Count),
		}},
		DryRun: func(ctx context.Context) ([]control.Fact, error) {
			parts, err := protect(ctx, dryRun)
			return protectionFacts(parts), err
		},
		Warn: func(ctx context.Context) ([]phrase.Text, error) {
			parts, err := protect(ctx, dryRun)
			return s.protectionLosses(parts), err
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			parts, err := protect(ctx, control.Dry{})
			if err != nil {
				return form.Outcome{}, err
			}
			here := parts[0]
			result := form.Outcome{Notice: phrase.Sprintf("Protected the shares of %s", here.Appliance), Next: "/"}
			if here.Error != nil {
				result = form.Outcome{Notice: phrase.Sprintf("Not done on %s: %s", here.Appliance, here.Error.Msg), IsWarning: true}
			}
			return withOthers(ctx, result, parts[1:]), nil
		},
	}, nil
}

// protectionFacts lists the plan of each appliance under its name.
func protectionFacts(parts []control.Part[control.Protected]) (facts []control.Fact) {
	for _, p := range parts {
		switch {
		case p.Error != nil:
			facts = append(facts, control.Fact{Name: p.Appliance, Text: "stays as it is: " + p.Error.Msg})
		case p.Result.Plan != nil:
			facts = append(facts, control.Fact{Name: p.Appliance, Text: "will " + p.Result.Plan.Would})
			facts = append(facts, withoutHints(p.Result.Plan.Facts)...)
		}
	}
	return facts
}

// protectionLosses lists the effects that need confirmation, as those of fewer copies do.
func (s *Server) protectionLosses(parts []control.Part[control.Protected]) (warnings []phrase.Text) {
	for _, p := range parts {
		if p.Error != nil {
			continue
		}
		for _, loss := range s.policyLosses(p.Result.PolicyChange) {
			warnings = append(warnings, phrase.Sprintf("On %s: %s", p.Appliance, loss))
		}
	}
	return warnings
}
