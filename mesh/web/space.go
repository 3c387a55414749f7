package web

import (
	"context"
	"net/http"
	"slices"

	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

func (s *Server) space(r *http.Request) (any, error) {
	return s.API.Space(r.Context(), control.SpaceRequest{Share: param(r, "share")})
}

func (s *Server) purge(r *http.Request) (*form, error) {
	plan, err := s.API.Purge(r.Context(), control.Purge{Dry: dryRun})
	if err != nil {
		return nil, err
	}
	if plan.Blocked {
		return nil, plan.Error
	}
	intro := slices.Concat([]string{"This permanently removes all snapshots and replicas, and stops all replication."},
		factLines(say.Purged(plan)), say.AfterPurge(plan))
	if plan.Error != nil {
		intro = append(intro, plan.Error.Facts...)
	}
	return &form{
		Title: "Remove all of btrmesh's data from " + plan.Appliance + "?", Intro: intro, Button: "Remove all data", Danger: true,
		Fields: []*field{confirmation(plan.Appliance)},
		submit: func(ctx context.Context) (outcome, error) {
			purged, err := s.API.Purge(ctx, control.Purge{})
			if err != nil {
				return outcome{}, err
			}
			if purged.Error != nil {
				return outcome{}, purged.Error
			}
			return outcome{Notice: "Removed all of btrmesh's data from " + purged.Appliance, Details: say.AfterPurge(purged)}, nil
		},
	}, nil
}
