package web

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/owner"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/sharecount"
	"btrmesh/mesh/web/form"
)

func (s *Server) setGuard(r *http.Request) (*form.Form, error) {
	req := control.SetGuard{Replica: param(r, "replica")}
	return &form.Form{
		Title: "Guard of " + s.locale().CopyName(req.Replica), Button: "Save",
		Fields: []*form.Field{{
			Name: "guard", Label: "Alarm at", Read: form.Into(&req.Guard, form.Required),
			Help: "A percentage of the files, rotating for a share that deletes its oldest files all the time, off or default.",
		}},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			change, err := s.API.SetGuard(ctx, req)
			return form.Done("The guard of %s is now %s.", s.locale().CopyName(change.Replica), change.Guard), err
		},
	}, nil
}

// acknowledgementOf returns the source and the shares that a link names. The parameter "only" has one share per line.
func acknowledgementOf(r *http.Request) control.Acknowledge {
	shares, _ := form.Lines("", param(r, "only")) // it accepts all text
	return control.Acknowledge{Shares: shares, From: param(r, "from")}
}

// acknowledgeOn returns the hint that ends the warnings of a target about some local shares. No shares mean all.
func (s *Server) acknowledgeOn(holder string, shares []string) hint.Hint {
	return acknowledgeHint(s.API.Name(), shares).On(holder)
}

func (s *Server) acknowledgeAll(r *http.Request) (*form.Form, error) {
	if param(r, "snapshot") != "" {
		return s.acknowledgeSnapshot(r)
	}
	req := acknowledgementOf(r)
	title := "End the warning on " + s.API.Name() + "?"
	if owner.KeyOf(r.Context()) != nil {
		title = "End the warning on your appliances?"
	}
	return &form.Form{
		Title: title, Button: "End the warning",
		Intro: []phrase.Text{"Do this if you made the mass change yourself, or have rolled it back."},
		Explain: func(ctx context.Context) (*form.Consequences, error) {
			would, err := s.API.Acknowledge(ctx, control.Acknowledge{Shares: req.Shares, From: req.From, Dry: dryRun})
			if err != nil {
				return nil, err
			}
			return s.acknowledgementPlan(would, req.Shares)
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			ended, err := s.API.Acknowledge(ctx, req)
			if err != nil {
				return form.Outcome{}, err
			}
			result := form.Done("Ended the warning about %s.", s.locale().namesOfCopies(sharecount.WithoutParts(ended.Shares, ended.Parts)))
			if len(ended.Shares) == 0 {
				result = form.Done("%s had no such warning.", s.API.Name())
			}
			result.Details = phrase.Each(remainingWarnings(ended))
			result.Hints = ended.Undecided
			if len(req.Shares) > 0 { // the overview offers only to end all warnings there
				for _, holder := range ended.Elsewhere {
					result.Hints = append(result.Hints, s.acknowledgeOn(holder, req.Shares))
				}
			}
			return withOthers(ctx, result, ended.Others), nil
		},
	}, nil
}

func (s *Server) acknowledgementPlan(would control.Acknowledged, named []string) (*form.Consequences, error) {
	changes, endsElsewhere := plannedOnOthers(s, would.Others, planOfAcknowledgement)
	if len(would.Shares) > 0 {
		changes = slices.Insert(changes, 0, s.endedWarnings(would))
	} else if !endsElsewhere {
		refusal := problem.Usage("there is no such warning that %s can end.", s.API.Name())
		refusal.Facts = phrase.Each(changes)
		for _, holder := range would.Elsewhere {
			refusal = refusal.Hint(s.acknowledgeOn(holder, named))
		}
		return nil, refusal
	}
	return &form.Consequences{
		Changes:  changes,
		Kept:     append([]string{keptAfterAcknowledgement}, remainingWarnings(would)...),
		Undo:     "The warning does not return, but you can still roll a share back from its page.",
		Identity: slices.Concat(would.Shares, endedElsewhere(would)),
	}, nil
}

// endedElsewhere identifies the warnings that end on the owner's other appliances.
func endedElsewhere(a control.Acknowledged) (warnings []string) {
	for _, p := range a.Others {
		if p.Result == nil {
			continue
		}
		for _, share := range p.Result.Shares {
			warnings = append(warnings, p.Appliance+" "+share)
		}
	}
	return warnings
}

const keptAfterAcknowledgement = "The restore points from before the change stay pinned for at least a week."

func (s *Server) endedWarnings(would control.Acknowledged) string {
	return s.API.Name() + " stops warning about " + strings.Join(sharecount.WithoutParts(would.Shares, would.Parts), ", ") + "."
}

func remainingWarnings(a control.Acknowledged) (list []string) {
	for _, holder := range a.Elsewhere {
		list = append(list, holder+" keeps its own warning and pins until you end the warning there.")
	}
	return list
}
