package web

import (
	"cmp"
	"context"
	"net/http"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
)

// receiveIntoField proposes a pool. A request that names none grants nothing, because nobody saw the proposal.
func (s *Server) receiveIntoField(r *http.Request, to *string) (*field, error) {
	pools, err := withoutVaults(s.API.LocalPools(r.Context()))
	f := &field{
		Name: "receive_into", Label: "Accept copies into pool", Kind: selectField, Options: s.poolOptions("Accept no copies", pools),
		Help: "Lets the other appliance keep its copies here. It cannot read your shares.", read: into(to, verbatim),
		codes: []string{problem.CodePoolNotFound, problem.CodePoolAbsent},
	}
	if r.Method == http.MethodGet {
		f.Value = roomiestPool(pools)
	}
	return f, err
}

func (s *Server) invite(r *http.Request) (*form, error) {
	var req control.CreateInvite
	pool, err := s.receiveIntoField(r, &req.ReceiveInto)
	return &form{
		Title: "Invite an appliance", Button: "Create invitation", Fields: []*field{pool},
		submit: func(ctx context.Context) (outcome, error) {
			made, err := s.API.Invite(ctx, req)
			if err == nil {
				sessionOf(ctx).invite.Store(&made)
			}
			return outcome{next: "/appliances#pair"}, err
		},
	}, err
}

func (s *Server) revokeInvite(r *http.Request) (*form, error) {
	number, err := input.Count("the invite", param(r, "invite"))
	return button("Revoke invitation", s.API.RevokeInvite, control.InviteRequest{Number: uint64(number)}), err
}

func (s *Server) join(r *http.Request) (*form, error) {
	return s.joinForm(r, func(control.Joined) string { return "" })
}

// joinForm pairs with an inviter. next returns the page that follows, or "" for the present one.
func (s *Server) joinForm(r *http.Request, next func(control.Joined) string) (*form, error) {
	var req control.JoinMesh
	var pasted, address string
	pool, err := s.receiveIntoField(r, &req.ReceiveInto)
	return &form{
		Title: "Join with an invitation", Button: "Join",
		Fields: []*field{{
			Name: "line", Label: "Invitation", Kind: linesField, Help: "Paste the line that the other appliance shows.",
			read: into(&pasted, required),
			codes: []string{
				problem.CodeUsage, problem.CodeBadAddress, problem.CodePeerUnreachable, problem.CodeInviteMismatch,
				problem.CodeInviteExpired, problem.CodeInviteRefused, problem.CodeInviteUsed,
			},
		}, pool, {
			Name: "address", Label: "Address of the other appliance", Advanced: true, read: into(&address, trimmed),
			Help: "Replaces the address in the invitation, for example with a VPN name. Give HOST or HOST:PORT.",
		}},
		submit: func(ctx context.Context) (outcome, error) {
			req.Code, req.Address = input.Invite(pasted)
			req.Address = cmp.Or(address, req.Address)
			joined, err := s.API.Join(ctx, req)
			result := done("Paired with %s.", joined.Inviter)
			result.next = next(joined)
			return result, err
		},
	}, err
}

func (s *Server) removeAppliance(r *http.Request) (*form, error) {
	req := control.RemoveAppliance{Appliance: param(r, "appliance")}
	return &form{
		Title: "Remove " + req.Appliance + "?", Button: "Remove " + req.Appliance, Danger: true,
		Intro: []string{
			"All appliances disconnect from it within seconds, and tasks that copy to it stop. Its copies remain on its disks, but you can no longer restore from them here.",
			"To rejoin the mesh, it needs a new identity and a new invitation.",
		},
		Fields: []*field{checkbox("lost", "It is lost or stolen", &req.Lost), confirmation(req.Appliance)},
		submit: func(ctx context.Context) (outcome, error) {
			_, err := s.API.RemoveAppliance(ctx, req)
			removed := done("Removed %s.", req.Appliance)
			if r.PathValue("appliance") != "" { // its own page is gone
				removed.next = "/places"
			}
			return removed, err
		},
	}, nil
}

func (s *Server) setSite(r *http.Request) (*form, error) {
	site, err := s.API.Site(r.Context(), control.None{})
	return &form{
		Title: "Site of " + s.API.Name(), Button: "Save",
		Fields: []*field{{
			Name: "site", Label: "Site", Value: site.Site, read: into(&site.Site, trimmed), codes: []string{problem.CodeUsage},
			Help: "For example home or office. Policies prefer to put copies at different sites.",
		}},
		submit: func(ctx context.Context) (outcome, error) {
			_, err := s.API.SetSite(ctx, site)
			return done("Saved the site."), err
		},
	}, err
}

func (s *Server) drain(r *http.Request) (*form, error) {
	req := control.DrainAppliance{Appliance: param(r, "appliance")}
	drain := func(ctx context.Context, dry control.Dry) ([]control.Fact, error) {
		req.Dry = dry
		progress, err := s.API.Drain(ctx, req)
		if req.Undo {
			return []control.Fact{{Name: "copies", Text: "allowed on " + req.Appliance + " again"}}, err
		}
		return s.locale().describeMoves(progress), err
	}
	return &form{
		Title: "Move the copies from " + req.Appliance, Button: "Apply",
		Intro: []string{
			"This appliance copies its shares elsewhere, then stops sending to " + req.Appliance + ". No copy is deleted.",
			"If you stop this, nothing moves back: the new tasks continue, and policies that name the new place keep it.",
		},
		Fields:  []*field{checkbox("undo", "Stop moving, and allow copies there again", &req.Undo)},
		preview: func(ctx context.Context) ([]control.Fact, error) { return drain(ctx, dryRun) },
		submit: func(ctx context.Context) (outcome, error) {
			_, err := drain(ctx, control.Dry{})
			if req.Undo {
				return done("Copies may go to %s again.", req.Appliance), err
			}
			return outcome{Notice: "Moving the copies from " + req.Appliance, next: replaceURL(req.Appliance)}, err
		},
	}, nil
}

func (s *Server) trust(r *http.Request) (*form, error) {
	req := control.TrustAppliance{Appliance: param(r, "appliance"), Undo: param(r, "undo") != ""}
	trust := func(ctx context.Context, dry control.Dry) ([]control.Fact, error) {
		req.Dry = dry
		change, err := s.API.Trust(ctx, req)
		if err != nil {
			return nil, err
		}
		return s.style().TrustChange(change), nil
	}
	notice := "Policies may put copies on " + req.Appliance
	f := &form{
		Title: "Trust " + req.Appliance + "?", Button: "Trust",
		Intro:   []string{"Policies may then put copies of your shares there. Its administrator can read them."},
		preview: func(ctx context.Context) ([]control.Fact, error) { return trust(ctx, dryRun) },
		submit: func(ctx context.Context) (outcome, error) {
			facts, err := trust(ctx, control.Dry{})
			return outcome{Notice: notice, Details: factLines(facts)}, err
		},
	}
	if req.Undo {
		notice = "Policies no longer choose " + req.Appliance
		f.Title = "Stop trusting " + req.Appliance + "?"
		f.Button = "Stop trusting"
		f.Intro = []string{"The tasks that policies chose for it stop at once. It keeps the copies that it has."}
	}
	return f, nil
}
