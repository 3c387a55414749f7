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

func (s *Server) acknowledgeAll(*http.Request) (*form, error) {
	return &form{
		Title: "Acknowledge all mass changes?", Button: "Acknowledge all",
		Intro: []string{"This ends the mass-change alarms of this appliance. Their snapshots stay pinned for at least a week."},
		submit: func(ctx context.Context) (outcome, error) {
			ended, err := s.API.Acknowledge(ctx, control.Acknowledge{})
			result := done("Acknowledged the alarms of %s.", control.Count(int64(len(ended.Changes)), "share"))
			for _, holder := range ended.Elsewhere {
				result.Details = append(result.Details, holder+" has its own alarm, which only it can end.")
			}
			return result, err
		},
	}, nil
}
