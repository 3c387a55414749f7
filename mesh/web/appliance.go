package web

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"btrmesh/mesh/control"
)

type shownAppliances struct {
	All    []control.Appliance
	Site   string
	Invite *control.Invite // created in this session; includes the code
}

func (s *Server) appliances(r *http.Request) (any, error) {
	all, err := s.API.Appliances(r.Context(), control.AppliancesRequest{})
	site, siteErr := s.API.Site(r.Context(), control.None{})
	shown := shownAppliances{All: all, Site: site.Site}
	if made := sessionOf(r.Context()).invite.Load(); made != nil {
		if now, err := s.API.InviteNumber(made.Number); err == nil {
			now.Code = made.Code
			shown.Invite = &now
		}
	}
	return shown, errors.Join(err, siteErr)
}

// otherAppliances lists the members except this appliance.
func (s *Server) otherAppliances(ctx context.Context) ([]control.Appliance, error) {
	all, err := s.API.Appliances(ctx, control.AppliancesRequest{})
	return slices.DeleteFunc(all, func(a control.Appliance) bool { return a.Self }), err
}
