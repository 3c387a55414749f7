package web

import (
	"context"
	"net/http"

	"btrmesh/internal/bandwidth"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/web/form"
)

func (s *Server) limitVault(v control.Vault) *form.Form {
	return limitForm("vault "+v.Name, v.Limit(), func(ctx context.Context, limit bandwidth.Limit) error {
		_, err := s.API.LimitVault(ctx, control.LimitVault{Vault: v.Name, LimitBytesPerSecond: limit.BytesPerSecond, LimitHours: limit.Hours})
		return err
	})
}

func (s *Server) limitAppliance(r *http.Request) (*form.Form, error) {
	a, err := s.API.ShowAppliance(r.Context(), control.ApplianceRequest{Appliance: param(r, "appliance")})
	if err != nil {
		return nil, err
	}
	return limitForm(a.Name, a.Limit(), func(ctx context.Context, limit bandwidth.Limit) error {
		_, err := s.API.SetLimit(ctx, control.SetLimit{Appliance: a.Name, LimitBytesPerSecond: limit.BytesPerSecond, LimitHours: limit.Hours})
		return err
	}), nil
}

// limitForm asks for the bandwidth limit of a whole place.
func limitForm(place string, current bandwidth.Limit, save func(context.Context, bandwidth.Limit) error) *form.Form {
	var limit bandwidth.Limit
	return &form.Form{
		Title: "Limit the speed to " + place, Button: "Save", Edits: true,
		Intro: []phrase.Text{"All shares together stay within this limit. It also applies to the copies that are running."},
		Fields: []*form.Field{{
			Name: "bwlimit", Label: "Bandwidth limit", Value: input.LimitText(current), Default: "off",
			Help: "For example 500K, 10 MB/s or 100 Mbit/s. For some hours only: 1 MB/s on mon-fri 08:00-18:00, else 5 MB/s.",
			Read: form.Into(&limit, input.Limit), Codes: []string{problem.CodeBadRate},
		}},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			return form.Done("Saved the limit for %s.", place), save(ctx, limit)
		},
	}
}
