package web

import (
	"cmp"
	"context"
	"net/http"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/web/form"
)

const gatewaysPath = "/gateways"

func (s *Server) gateways(r *http.Request) (any, error) {
	return s.API.Gateways(r.Context(), control.None{})
}

func (s *Server) turnGatewayOn(r *http.Request) (*form.Form, error) {
	now, err := s.API.Gateways(r.Context(), control.None{})
	if err != nil {
		return nil, err
	}
	var limit int64
	return &form.Form{
		Title: "Make " + s.API.Name() + " a gateway", Button: "Save", Edits: true,
		Intro: []phrase.Text{"A gateway connects appliances that cannot reach each other. They must be able to reach its port, over TCP and UDP."},
		Fields: []*form.Field{{
			Name: "bwlimit", Label: "Bandwidth limit", Value: input.RateText(orZero(now.LimitBytesPerSecond)), Default: "off",
			Help: "For everything that it carries, for example 10 MB/s.", Read: form.Into(&limit, input.Rate),
		}},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.SwitchGateway(ctx, control.SwitchGateway{On: true, LimitBytesPerSecond: &limit})
			return form.Done("%s is a gateway.", s.API.Name()), err
		},
	}, nil
}

func (s *Server) turnGatewayOff(*http.Request) (*form.Form, error) {
	return &form.Form{
		Title: "Turn the gateway off?", Button: "Turn off", Danger: true,
		Intro: []phrase.Text{"Appliances that depend on it can no longer copy to each other."},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.SwitchGateway(ctx, control.SwitchGateway{})
			return form.Done("The gateway is off."), err
		},
	}, nil
}

// invitation returns an outcome that shows a code once.
func invitation(notice, code, address, instruction string) form.Outcome {
	return form.Outcome{
		Notice: phrase.Of(notice), Details: []phrase.Text{phrase.Of(instruction)}, Invitation: code + " --at " + cmp.Or(address, "HOST"),
	}
}

// invitationFields read what invitation shows. The code is a secret, so no page repeats it.
func invitationFields(code, address *string, whose string) []*form.Field {
	return []*form.Field{{
		Name: "line", Label: "Invitation", Kind: form.LinesField, Help: "Paste the line that " + whose + " shows.",
		Conceal: func(string) bool { return true },
		Read: func(what, text string) error {
			text, err := form.Required(what, text)
			*code, *address = input.Invite(text)
			return err
		},
	}, {
		Name: "address", Label: "Address", Help: "Replaces the address in the invitation, for example with a name on the Internet.",
		Read: func(what, text string) error {
			text, err := form.Trimmed(what, text)
			*address = cmp.Or(text, *address)
			return err
		},
	}}
}

func (s *Server) inviteToGateway(*http.Request) (*form.Form, error) {
	var req control.InviteToGateway
	return &form.Form{
		Title: "Invite an appliance to this gateway", Button: "Create invitation",
		Intro: []phrase.Text{"The appliance does not become a member, and this one learns nothing about its shares."},
		Fields: []*form.Field{{
			Name: "name", Label: "Name", Help: "Only a label for the list here.", Read: form.Into(&req.Name, form.Trimmed),
			Codes: []string{problem.CodeBadName, problem.CodeNameTaken},
		}},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			made, err := s.API.InviteToGateway(ctx, req)
			return invitation("Invited "+made.Name, made.Code, made.Address,
				"On that appliance, choose “Use a gateway…” and paste this line. It is shown only now, and works once until "+
					s.locale().Date(made.ExpiresAt)+"."), err
		},
	}, nil
}

func (s *Server) revokeGatewayClient(r *http.Request) (*form.Form, error) {
	req := control.RevokeGatewayClient{Client: param(r, "client"), Dry: dryRun}
	would, err := s.API.RevokeGatewayClient(r.Context(), req)
	if err != nil {
		return nil, err
	}
	return &form.Form{
		Title: "End the admission of " + would.Subject + "?", Button: "Revoke", Danger: true,
		Intro: []phrase.Text{"This will " + would.Plan.Would + "."},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.RevokeGatewayClient(ctx, control.RevokeGatewayClient{Client: req.Client})
			return form.Done("%s can no longer be reached through this gateway.", would.Subject), err
		},
	}, nil
}

func (s *Server) useGateway(*http.Request) (*form.Form, error) {
	var req control.UseGateway
	return &form.Form{
		Title: "Use a gateway", Button: "Use gateway", Fields: invitationFields(&req.Code, &req.Address, "the gateway"),
		Intro: []phrase.Text{"The gateway sees only keys, addresses and byte counts."},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			change, err := s.API.UseGateway(ctx, req)
			return form.Outcome{Notice: phrase.Sprintf("The gateway %s has admitted this appliance", change.Subject), Next: gatewaysPath}, err
		},
	}, nil
}

func (s *Server) leaveGateway(r *http.Request) (*form.Form, error) {
	req := control.LeaveGateway{Gateway: param(r, "gateway"), Dry: dryRun}
	would, err := s.API.LeaveGateway(r.Context(), req)
	if err != nil {
		return nil, err
	}
	return &form.Form{
		Title: "Stop using " + would.Subject + "?", Button: "Stop using it", Danger: true,
		Intro: []phrase.Text{"Appliances and guests that reach this one only through that gateway lose their connection."},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.LeaveGateway(ctx, control.LeaveGateway{Gateway: req.Gateway})
			return form.Done("This appliance no longer uses %s.", would.Subject), err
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
