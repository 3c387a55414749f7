package web

import (
	"cmp"
	"context"
	"net/http"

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
		Title: "Keep " + would.Appliance + " in the mesh?", Button: "Keep", Intro: s.plannedEffect(would.Plan),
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
		Title: "Use the present disk as pool " + req.Pool + "?", Button: "Use this disk", Intro: s.plannedEffect(would.Plan),
		Submit: func(ctx context.Context) (form.Outcome, error) {
			made, err := s.API.AdoptPool(ctx, req)
			result := form.Done("The disk is now pool %s.", req.Pool)
			for _, share := range cmp.Or(made.Move, &control.DiskMove{}).Shares {
				if share.Problem != "" {
					result.Details = append(result.Details, share.Share+" does not continue: "+share.Problem)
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

func (s *Server) forgetPool(r *http.Request) (*form.Form, error) {
	pool := param(r, "pool")
	isLost := param(r, "lost") != ""
	would, err := s.API.ForgetPool(r.Context(), control.ForgetPool{Pool: pool, Lost: isLost, Dry: dryRun})
	if err != nil {
		return nil, err
	}
	intro := append(s.plannedFacts(would.Plan), "No copy is deleted. If the disk had your own shares and has died, choose Recover instead.")
	if would.Warning != "" {
		intro = append(intro, sentence(would.Warning))
	}
	return &form.Form{
		Title: "Forget the disk of pool " + pool + "?", Button: "Forget the disk", Danger: true, Intro: intro,
		Fields: []*form.Field{form.Confirmation(pool)},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.ForgetPool(ctx, control.ForgetPool{Pool: pool, Lost: isLost})
			return form.Done("Forgot pool %s.", pool), err
		},
	}, nil
}

func (s *Server) forgetAppliance(r *http.Request) (*form.Form, error) {
	req := control.RemoveAppliance{Appliance: param(r, "appliance"), Lost: true, Forget: true}
	preview := req
	preview.Dry = dryRun
	would, err := s.API.RemoveAppliance(r.Context(), preview)
	if err != nil {
		return nil, err
	}
	return &form.Form{
		Title: "Forget " + would.Appliance + "?", Button: "Forget the appliance", Danger: true,
		Intro:  append(s.plannedFacts(would.Plan), "To rejoin the mesh, it needs a new identity and a new invitation."),
		Fields: []*form.Field{form.Confirmation(would.Appliance)},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.RemoveAppliance(ctx, req)
			return form.Done("Forgot %s.", would.Appliance), err
		},
	}, nil
}

// plannedFacts is like plannedEffect, and adds the facts of the plan.
func (s *Server) plannedFacts(plan *control.Plan) []string {
	lines := s.plannedEffect(plan)
	if plan == nil {
		return lines
	}
	for _, fact := range factLines(plan.Facts) {
		lines = append(lines, sentence(fact))
	}
	return lines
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
	if err != nil {
		return nil, err
	}
	f := form.OneButton("Give up the newer work", s.API.Acknowledge, req)
	f.Danger = true
	f.Intro = append(s.plannedEffect(would.Plan), "Restore it first if you need it, because retention may then delete it.")
	return f, nil
}
