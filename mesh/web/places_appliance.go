package web

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strconv"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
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
	invite, err := s.sessionInvite(r)
	return shownAppliances{All: s.withOwnedRoots(all), Invite: invite}, err
}

// sessionInvite returns the invite that this session has created, with its code and an address. It returns nil if there
// is none, or if the daemon has forgotten it.
func (s *Server) sessionInvite(r *http.Request) (*control.Invite, error) {
	made := sessionOf(r.Context()).Data.invite.Load()
	if made == nil {
		return nil, nil
	}
	invite, err := s.API.InviteNumber(made.Number)
	if err != nil && problem.AsError(err).Code == problem.CodeInviteNotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	invite.Code = made.Code
	invite.Mine = made.Mine
	if invite.Address == "" { // the other appliance may reach this one as the browser does
		host := hostName(r.Host)
		if isForwarded(r.Context()) {
			host = s.API.Name()
		}
		invite.Address = net.JoinHostPort(host, strconv.Itoa(int(s.API.Peers.Port)))
	}
	return &invite, nil
}

// otherAppliances lists the members except this appliance.
func (s *Server) otherAppliances(ctx context.Context) ([]control.Appliance, error) {
	all, err := s.API.Appliances(ctx, control.AppliancesRequest{})
	return slices.DeleteFunc(s.withOwnedRoots(all), func(a control.Appliance) bool { return a.Self }), err
}
