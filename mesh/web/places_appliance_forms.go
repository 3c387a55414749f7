package web

import (
	"cmp"
	"context"
	"net/http"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/web/form"
)

// receiveIntoField proposes a pool. A request that names none grants nothing, because nobody saw the proposal.
func (s *Server) receiveIntoField(r *http.Request, to *string) (*form.Field, error) {
	pools, err := withoutVaults(s.API.LocalPools(r.Context()))
	f := &form.Field{
		Name: "receive_into", Label: "Accept copies into pool", Kind: form.SelectField, Options: s.poolOptions("Accept no copies", pools),
		Help: "Lets the other appliance keep its copies here. It cannot read your shares.", Read: form.Into(to, form.Verbatim),
		Codes: []string{problem.CodePoolNotFound, problem.CodePoolAbsent},
	}
	if r.Method == http.MethodGet {
		f.Value = roomiestPool(pools)
	}
	return f, err
}

func (s *Server) invite(r *http.Request) (*form.Form, error) {
	var req control.CreateInvite
	pool, err := s.receiveIntoField(r, &req.ReceiveInto)
	if err != nil {
		return nil, err
	}
	present, err := s.API.OwnerStatus(r.Context(), control.None{})
	if err != nil {
		return nil, err
	}
	mine := mineFields(present, helpForClaim(present), &req.Mine, &req.Passphrase)
	if present.Owned {
		box := form.Checkbox("mine", "The other appliance is mine too", &req.Mine)
		box.Help = "You then give the owner's passphrase there. Leave this off for a friend's appliance."
		mine = []*form.Field{box}
	}
	return &form.Form{
		Title: "Invite an appliance", Button: "Create invitation", Fields: append([]*form.Field{pool}, mine...),
		Submit: func(ctx context.Context) (form.Outcome, error) {
			var generated string
			err := s.pair(ctx, req.Mine && !present.Owned, func() (string, error) {
				made, err := s.API.Invite(ctx, req)
				if err != nil {
					return "", err
				}
				generated = made.Passphrase
				made.Passphrase = ""
				sessionOf(ctx).Data.invite.Store(&made)
				return cmp.Or(generated, req.Passphrase), nil
			})
			if generated == "" {
				return form.Outcome{Next: "/appliances#invite"}, err
			}
			result := form.Done("%s is yours.", s.API.Name())
			result.Next = "/appliances" // the passphrase is at the top
			return withPassphrase(result, generated), err
		},
	}, nil
}

// pair calls an invitation or a join, which returns the owner's passphrase if it claims the appliance.
func (s *Server) pair(ctx context.Context, claims bool, call func() (passphrase string, err error)) error {
	if claims {
		return s.continueAsOwner(ctx, call)
	}
	_, err := call()
	return err
}

func (s *Server) revokeInvite(r *http.Request) (*form.Form, error) {
	number, err := input.Count("the invite", param(r, "invite"))
	return form.OneButton("Revoke invitation", s.API.RevokeInvite, control.InviteRequest{Number: uint64(number)}), err
}

func (s *Server) join(r *http.Request) (*form.Form, error) {
	return s.joinForm(r, func(control.Joined) string { return "" })
}

// joinForm pairs with an inviter. next returns the page that follows, or "" for the present one.
func (s *Server) joinForm(r *http.Request, next func(control.Joined) string) (*form.Form, error) {
	var req control.JoinMesh
	var pasted, address string
	pool, err := s.receiveIntoField(r, &req.ReceiveInto)
	if err != nil {
		return nil, err
	}
	present, err := s.API.OwnerStatus(r.Context(), control.None{})
	if err != nil {
		return nil, err
	}
	mine := mineFields(present, "Only if it is yours: the passphrase that your other appliance has shown.", &req.Mine, &req.Passphrase)
	return &form.Form{
		Title: "Join with an invitation", Button: "Join",
		Fields: append([]*form.Field{{
			Name: "line", Label: "Invitation", Kind: form.LinesField, Help: "Paste the line that the other appliance shows.",
			Read: form.Into(&pasted, form.Required),
			Codes: []string{
				problem.CodeUsage, problem.CodeBadAddress, problem.CodePeerUnreachable, problem.CodeInviteMismatch,
				problem.CodeInviteExpired, problem.CodeInviteRefused, problem.CodeInviteUsed,
			},
		}, pool, {
			Name: "address", Label: "Address of the other appliance", Advanced: true, Read: form.Into(&address, form.Trimmed),
			Help: "Replaces the address in the invitation, for example with a VPN name. Give HOST or HOST:PORT.",
		}}, mine...),
		Submit: func(ctx context.Context) (form.Outcome, error) {
			req.Code, req.Address = input.Invite(pasted)
			req.Address = cmp.Or(address, req.Address)
			var joined control.Joined
			err := s.pair(ctx, req.Mine, func() (_ string, err error) {
				joined, err = s.API.Join(ctx, req)
				return req.Passphrase, err
			})
			result := form.Done("Paired with %s.", joined.Inviter)
			if joined.Owner != nil {
				result = withReplacements(result, *joined.Owner)
			}
			result.Next = next(joined)
			if result.Next == "" && joined.MayWriteInto != "" && r.URL.Path != setupPath { // the set-up has its own offer
				result.Hints = hint.List{hint.Protect.With("--to", joined.Inviter).Intro("to copy your shares there")}
			}
			return result, err
		},
	}, nil
}

func (s *Server) setSite(r *http.Request) (*form.Form, error) {
	site, err := s.API.Site(r.Context(), control.None{})
	return &form.Form{
		Title: "Site of " + s.API.Name(), Button: "Save", Edits: true,
		Fields: []*form.Field{{
			Name: "site", Label: "Site", Value: site.Site, Read: form.Into(&site.Site, form.Trimmed), Codes: []string{problem.CodeUsage},
			Help: "For example home or office. Policies prefer to put copies at different sites.",
		}},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.SetSite(ctx, site)
			return form.Done("Saved the site."), err
		},
	}, err
}

func (s *Server) drain(r *http.Request) (*form.Form, error) {
	req := control.DrainAppliance{Appliance: param(r, "appliance")}
	drain := func(ctx context.Context, dry control.Dry) ([]control.Fact, error) {
		req.Dry = dry
		progress, err := s.API.Drain(ctx, req)
		if req.Undo {
			return []control.Fact{{Name: "copies", Text: phrase.Sprintf("allowed on %s again", req.Appliance)}}, err
		}
		return append(s.locale().describeMoves(progress), s.style().DrainedHistory(progress)...), err
	}
	return &form.Form{
		Title: "Move the copies from " + req.Appliance, Button: "Apply",
		Intro: []phrase.Text{
			phrase.Sprintf("This appliance copies its shares elsewhere, stops sending to %s, and moves the history. No copy is deleted.",
				req.Appliance),
			"If you stop this, nothing moves back: the new tasks continue, and policies that name the new place keep it.",
		},
		Fields: []*form.Field{form.Checkbox("undo", "Stop moving, and allow copies there again", &req.Undo)},
		DryRun: func(ctx context.Context) ([]control.Fact, error) { return drain(ctx, dryRun) },
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := drain(ctx, control.Dry{})
			if req.Undo {
				return form.Done("Copies may go to %s again.", req.Appliance), err
			}
			return form.Outcome{Notice: phrase.Sprintf("Moving the copies from %s", req.Appliance), Next: replaceURL(req.Appliance)}, err
		},
	}, nil
}

func (s *Server) trust(r *http.Request) (*form.Form, error) {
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
	f := &form.Form{
		Title: "Trust " + req.Appliance + "?", Button: "Trust",
		Intro:  []phrase.Text{"Policies may then put copies of your shares there. Its administrator can read them."},
		DryRun: func(ctx context.Context) ([]control.Fact, error) { return trust(ctx, dryRun) },
		Submit: func(ctx context.Context) (form.Outcome, error) {
			facts, err := trust(ctx, control.Dry{})
			return form.Outcome{Notice: phrase.Of(notice), Details: factLines(facts)}, err
		},
	}
	if req.Undo {
		notice = "Policies no longer choose " + req.Appliance
		f.Title = "Stop trusting " + req.Appliance + "?"
		f.Button = "Stop trusting"
		f.Intro = []phrase.Text{"The tasks that policies chose for it stop at once. It keeps the copies that it has."}
	}
	return f, nil
}
