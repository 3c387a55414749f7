package web

import (
	"cmp"
	"context"
	"net/http"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
)

const gatewaysPath = "/gateways"

func (s *Server) gateways(r *http.Request) (any, error) {
	return s.API.Gateways(r.Context(), control.None{})
}

func (s *Server) turnGatewayOn(r *http.Request) (*form, error) {
	now, err := s.API.Gateways(r.Context(), control.None{})
	if err != nil {
		return nil, err
	}
	var limit int64
	return &form{
		Title: "Make " + s.API.Name() + " a gateway", Button: "Save",
		Intro: []string{"A gateway connects appliances that cannot reach each other. They must be able to reach its port, over TCP and UDP."},
		Fields: []*field{{
			Name: "bwlimit", Label: "Bandwidth limit", Value: input.SizeText(orZero(now.LimitBytesPerSecond)), Default: "off",
			Help: "For everything that it carries, for example 10 MB/s.", read: into(&limit, input.Rate),
		}},
		submit: func(ctx context.Context) (outcome, error) {
			_, err := s.API.SwitchGateway(ctx, control.SwitchGateway{On: true, LimitBytesPerSecond: &limit})
			return done("%s is a gateway.", s.API.Name()), err
		},
	}, nil
}

func (s *Server) turnGatewayOff(*http.Request) (*form, error) {
	return &form{
		Title: "Turn the gateway off?", Button: "Turn off", Danger: true,
		Intro: []string{"Appliances that depend on it can no longer copy to each other."},
		submit: func(ctx context.Context) (outcome, error) {
			_, err := s.API.SwitchGateway(ctx, control.SwitchGateway{})
			return done("The gateway is off."), err
		},
	}, nil
}

// invitation returns an outcome that shows a code once.
func invitation(notice, code, address, instruction string) outcome {
	return outcome{Notice: notice, Details: []string{instruction}, Invitation: code + " --at " + cmp.Or(address, "HOST")}
}

// invitationFields read what invitation shows. The code is a secret, so no page repeats it.
func invitationFields(code, address *string, whose string) []*field {
	return []*field{{
		Name: "line", Label: "Invitation", Kind: linesField, Help: "Paste the line that " + whose + " shows.",
		conceal: func(string) bool { return true },
		read: func(what, text string) error {
			text, err := required(what, text)
			*code, *address = input.Invite(text)
			return err
		},
	}, {
		Name: "address", Label: "Address", Help: "Replaces the address in the invitation, for example with a name on the Internet.",
		read: func(what, text string) error {
			text, err := trimmed(what, text)
			*address = cmp.Or(text, *address)
			return err
		},
	}}
}

func (s *Server) inviteToGateway(*http.Request) (*form, error) {
	var req control.InviteToGateway
	return &form{
		Title: "Invite an appliance to this gateway", Button: "Create invitation",
		Intro: []string{"The appliance does not become a member, and this one learns nothing about its shares."},
		Fields: []*field{{
			Name: "name", Label: "Name", Help: "Only a label for the list here.", read: into(&req.Name, trimmed),
			codes: []string{problem.CodeBadName, problem.CodeNameTaken},
		}},
		submit: func(ctx context.Context) (outcome, error) {
			made, err := s.API.InviteToGateway(ctx, req)
			return invitation("Invited "+made.Name, made.Code, made.Address,
				"On that appliance, choose “Use a gateway…” and paste this line. It is shown only now, and works once until "+
					s.locale().Date(made.ExpiresAt)+"."), err
		},
	}, nil
}

func (s *Server) revokeGatewayClient(r *http.Request) (*form, error) {
	req := control.RevokeGatewayClient{Client: param(r, "client"), Dry: dryRun}
	would, err := s.API.RevokeGatewayClient(r.Context(), req)
	if err != nil {
		return nil, err
	}
	return &form{
		Title: "End the admission of " + would.Subject + "?", Button: "Revoke", Danger: true, Intro: []string{"This will " + would.Plan.Would + "."},
		submit: func(ctx context.Context) (outcome, error) {
			_, err := s.API.RevokeGatewayClient(ctx, control.RevokeGatewayClient{Client: req.Client})
			return done("%s can no longer be reached through this gateway.", would.Subject), err
		},
	}, nil
}

func (s *Server) useGateway(*http.Request) (*form, error) {
	var req control.UseGateway
	return &form{
		Title: "Use a gateway", Button: "Use gateway", Fields: invitationFields(&req.Code, &req.Address, "the gateway"),
		Intro: []string{"The gateway sees only keys, addresses and byte counts."},
		submit: func(ctx context.Context) (outcome, error) {
			change, err := s.API.UseGateway(ctx, req)
			return outcome{Notice: "The gateway " + change.Subject + " has admitted this appliance", next: gatewaysPath}, err
		},
	}, nil
}

func (s *Server) leaveGateway(r *http.Request) (*form, error) {
	req := control.LeaveGateway{Gateway: param(r, "gateway"), Dry: dryRun}
	would, err := s.API.LeaveGateway(r.Context(), req)
	if err != nil {
		return nil, err
	}
	return &form{
		Title: "Stop using " + would.Subject + "?", Button: "Stop using it", Danger: true,
		Intro: []string{"Appliances and guests that reach this one only through that gateway lose their connection."},
		submit: func(ctx context.Context) (outcome, error) {
			_, err := s.API.LeaveGateway(ctx, control.LeaveGateway{Gateway: req.Gateway})
			return done("This appliance no longer uses %s.", would.Subject), err
		},
	}, nil
}

// connectionNote says how this appliance reaches another.
func connectionNote(a control.Appliance) []string {
	switch {
	case a.Path == control.PathGateway:
		return []string{"Connected via " + a.Via}
	case a.Path == control.PathDirect:
		return []string{"Direct connection"}
	case a.State == control.Unreachable:
		return []string{"It answers other appliances, but not this one"}
	}
	return nil
}
