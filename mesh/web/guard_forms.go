package web

import (
	"context"
	"net/http"

	"btrmesh/mesh/control"
)

func (s *Server) setGuard(r *http.Request) (*form, error) {
	req := control.SetGuard{Replica: param(r, "replica")}
	return &form{
		Title: "Guard of " + req.Replica, Button: "Save",
		Fields: []*field{{
			Name: "guard", Label: "Alarm at", read: into(&req.Guard, required),
			Help: "A percentage of the files, rotating for a share that deletes its oldest files all the time, off or default.",
		}},
		submit: func(ctx context.Context) (outcome, error) {
			change, err := s.API.SetGuard(ctx, req)
			return done("The guard of %s is now %s.", change.Replica, change.Guard), err
		},
	}, nil
}

func (s *Server) acknowledgeAll(r *http.Request) (*form, error) {
	req := control.Acknowledge{From: param(r, "from")}
	return &form{
		Title: "End the warning on " + s.API.Name() + "?", Button: "End the warning",
		Intro: []string{
			"Do this if you made the mass change yourself, or have rolled it back. The restore points from before it stay pinned for at least a week.",
			"Other appliances keep their warnings and pins until you end them there, so that an intruder on one cannot silence the rest.",
		},
		submit: func(ctx context.Context) (outcome, error) {
			ended, err := s.API.Acknowledge(ctx, req)
			result := done("Ended the warning about %s.", control.Count(int64(max(len(ended.Changes), len(ended.Accepted))), "share"))
			for _, holder := range ended.Elsewhere {
				result.Details = append(result.Details, holder+" has its own warning, which only it can end.")
			}
			return result, err
		},
	}, nil
}
