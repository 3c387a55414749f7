package web

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strconv"

	"btrmesh/mesh/control"
)

type shownAppliances struct {
	All    []control.Appliance
	Invite *control.Invite // created in this session; includes the code
}

func (s *Server) appliances(r *http.Request) (any, error) {
	all, err := s.API.Appliances(r.Context(), control.AppliancesRequest{})
	if err != nil {
		return nil, err
	}
	shown := shownAppliances{All: all}
	made := sessionOf(r.Context()).invite.Load()
	if made == nil {
		return shown, nil
	}
	if now, err := s.API.InviteNumber(made.Number); err == nil {
		now.Code = made.Code
		if now.Address == "" { // the other appliance may reach this one as the browser does
			now.Address = net.JoinHostPort(hostName(r.Host), strconv.Itoa(int(s.API.Peers.Port)))
		}
		shown.Invite = &now
	}
	return shown, nil
}

// otherAppliances lists the members except this appliance.
func (s *Server) otherAppliances(ctx context.Context) ([]control.Appliance, error) {
	all, err := s.API.Appliances(ctx, control.AppliancesRequest{})
	return slices.DeleteFunc(all, func(a control.Appliance) bool { return a.Self }), err
}
