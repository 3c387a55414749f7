package web

import (
	"cmp"
	"context"
	"net/http"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
)

// These forms are offered only as remedies.

func (s *Server) keepAppliance(r *http.Request) (*form.Form, error) {
	req := control.KeepAppliance{Appliance: param(r, "appliance")}
	would, err := s.API.KeepAppliance(r.Context(), control.KeepAppliance{Appliance: req.Appliance, Dry: dryRun})
	if err != nil {
		return nil, err
	}
	return &form.Form{
		Title: "Keep " + would.Appliance + " in the mesh?", Button: "Keep", Intro: phrase.Each(s.plannedEffect(would.Plan)),
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.KeepAppliance(ctx, req)
			return form.Done("Kept %s.", would.Appliance), err
		},
	}, nil
}

func (s *Server) adoptPool(r *http.Request) (*form.Form, error) {
	req := control.AdoptPool{Pool: param(r, "pool"), Copied: param(r, "copied") != ""}
	would, err := s.API.AdoptPool(r.Context(), control.AdoptPool{Pool: req.Pool, Copied: req.Copied, Dry: dryRun})
	if err != nil {
		return nil, err
	}
	f := &form.Form{
		Title: "Use the present disk as pool " + req.Pool + "?", Button: "Use this disk", Intro: phrase.Each(s.plannedEffect(would.Plan)),
		Submit: func(ctx context.Context) (form.Outcome, error) {
			made, err := s.API.AdoptPool(ctx, req)
			result := form.Done("The disk is now pool %s.", req.Pool)
			for _, share := range cmp.Or(made.Move, &control.DiskMove{}).Shares {
				if share.Problem != "" {
					result.Details = append(result.Details, phrase.Sprintf("%s does not continue: %s", share.Share, share.Problem))
					result.Hints = append(result.Hints, share.Hint)
				}
			}
			return result, err
		},
	}
	if would.Move != nil {
		f.DryRun = func(context.Context) ([]control.Fact, error) {
			return withoutHints(s.style().DiskMove(*would.Move)), nil
		}
	}
	return f, nil
}

// plannedEffect describes the plan of a dry run, which is nil if there is nothing to do.
func (s *Server) plannedEffect(plan *control.Plan) []string {
	if plan == nil {
		return []string{"This changes nothing."}
	}
	return []string{"This will " + s.plain(plan.Would) + "."}
}

func (s *Server) acknowledgeNewerWork(r *http.Request) (*form.Form, error) {
	req := control.Acknowledge{From: param(r, "from"), NewerWork: true}
	trial := req
	trial.Dry = dryRun
	would, err := s.API.Acknowledge(r.Context(), trial)
	firstStep, err := stepForAbsentDisk(err)
	if err != nil {
		return nil, err
	}
	f := oneButtonEverywhere("Give up the newer work", "Gave up the newer work", s.API.Acknowledge, req, othersOfAcknowledgement)
	f.Danger = true
	elsewhere, _ := plannedOnOthers(s, would.Others, planOfAcknowledgement)
	f.Intro = firstStep
	if firstStep == nil {
		f.Intro = phrase.Each(append(s.plannedEffect(would.Plan), elsewhere...))
	}
	f.Intro = append(f.Intro, "Restore it first if you need it, because retention may then delete it.")
	return f, nil
}
