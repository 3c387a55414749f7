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

// SpaceOutlook says when a pool will be full.
func (l locale) SpaceOutlook(p control.PoolSpace) string {
	text, _ := l.fillOutlook(p.Trend, p.FullAt)
	return text
}

// FreeingURL returns the page on which a deletion can be reviewed.
func (locale) FreeingURL(o control.SpaceOption) string {
	switch o.Action {
	case control.DeleteOld:
		return link("/space", "do", "delete-older", "share", o.Subject, "before", o.Snapshot)
	case control.DeleteWholeReplica:
		return link("/space", "do", "delete-replica", "replica", o.Subject)
	}
	return link("/snapshots", "share", o.Subject)
}

func (s *Server) purge(r *http.Request) (*form, error) {
	plan, err := s.API.Purge(r.Context(), control.Purge{Dry: dryRun})
	if err != nil {
		return nil, err
	}
	if plan.Blocked {
		return nil, plan.Error
	}
	intro := slices.Concat([]string{"This permanently removes all restore points and copies, and stops all replication."},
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
