package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/owner"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
	"btrmesh/mesh/web/login"
)

// ownerForForm returns the ownership for a form that changes it. Such a form takes the passphrase, which is never forwarded.
func (s *Server) ownerForForm(r *http.Request) (control.Owner, error) {
	if isForwarded(r.Context()) {
		return control.Owner{}, problem.Fail(problem.CodeLocalOnly, "appliance", s.API.Name())
	}
	return s.API.OwnerStatus(r.Context(), control.None{})
}

// continueAsOwner calls change, and gives the session the key of the passphrase that it returns.
func (s *Server) continueAsOwner(ctx context.Context, change func() (passphrase string, err error)) error {
	return s.continueWithKey(ctx, func() (login.Key, error) {
		passphrase, err := change()
		if err != nil {
			return nil, err
		}
		return s.unlock(passphrase)
	})
}

func passphraseField(help string, to *string) *form.Field {
	return &form.Field{
		Name: "passphrase", Label: "Owner's passphrase", Kind: form.SecretField, Help: help, Read: form.Into(to, form.Trimmed),
		Codes: []string{problem.CodeWrongPassphrase, problem.CodePassphraseNeeded},
	}
}

// withPassphrase adds a generated passphrase to an outcome, unless it is empty.
func withPassphrase(result form.Outcome, generated string) form.Outcome {
	if generated != "" {
		result.Passphrase = generated
		result.Details = slices.Insert(result.Details, 0,
			"Save this passphrase now, because it is shown only once. It logs in to all your appliances, and you need it to add another.")
	}
	return result
}

const mineLabel = "This appliance is mine"

// mineFields returns the consent in a pairing form, and the field for the passphrase unless help is empty. It returns nothing
// if the appliance has an owner.
func mineFields(present control.Owner, help string, mine *bool, passphrase *string) []*form.Field {
	if present.Owned {
		return nil
	}
	box := form.Checkbox("mine", mineLabel, mine)
	box.Help = "One passphrase then runs all your appliances from any of them. Leave this off for a friend's appliance."
	if help == "" {
		return []*form.Field{box}
	}
	field := passphraseField(help, passphrase)
	read := field.Read
	field.Read = func(what, text string) error {
		if text != "" && !*mine {
			return problem.Usage("tick “%s”, or leave the passphrase empty.", box.Label)
		}
		return read(what, text)
	}
	return []*form.Field{box, field}
}

// helpForClaim explains the field for the passphrase. It is empty if no other appliance can have one.
func helpForClaim(present control.Owner) string {
	if len(present.Others)+len(present.Foreign) == 0 {
		return ""
	}
	return "If another of your appliances has one. Otherwise leave this empty, and btrmesh generates it."
}

func (s *Server) claimOwner(r *http.Request) (*form.Form, error) {
	present, err := s.ownerForForm(r)
	if err != nil {
		return nil, err
	}
	pools, err := withoutVaults(s.API.LocalPools(r.Context()))
	if err != nil {
		return nil, err
	}
	var req control.ClaimOwner
	f := &form.Form{
		Title: "Claim " + s.API.Name() + " as yours", Button: "Claim appliance",
		Intro: []phrase.Text{
			"The owner's passphrase then logs in here, and runs this appliance from your others. They trust each other with their copies.",
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			var claimed control.Owner
			err := s.continueAsOwner(ctx, func() (_ string, err error) {
				claimed, err = s.API.ClaimOwner(ctx, req)
				return cmp.Or(claimed.Passphrase, req.Passphrase), err
			})
			return withPassphrase(withReplacements(form.Done("%s is yours.", s.API.Name()), claimed), claimed.Passphrase), err
		},
	}
	if present.Owned {
		f.Fields = append(f.Fields, passphraseField("The one that your other appliances have now.", &req.Passphrase))
		form.RequireInput(f.Fields...)
	} else if help := helpForClaim(present); help != "" {
		f.Fields = append(f.Fields, passphraseField(help, &req.Passphrase))
	}
	if len(pools) > 0 {
		f.Fields = append(f.Fields, &form.Field{
			Name: "receive_into", Label: "Accept copies into pool", Kind: form.SelectField, Options: s.poolOptions("", pools)[1:],
			Value: cmp.Or(present.ReceiveInto, roomiestPool(pools)), Read: form.Into(&req.ReceiveInto, form.Verbatim),
			Help: "Your other appliances may keep their copies here.", Codes: []string{problem.CodePoolNotFound, problem.CodePoolAbsent},
		})
	}
	return f, nil
}

func (s *Server) changePassphrase(r *http.Request) (*form.Form, error) {
	present, err := s.ownerForForm(r)
	if err != nil {
		return nil, err
	}
	if !present.Owned {
		return nil, problem.Fail(problem.CodeNotOwned, "here", s.API.Name())
	}
	var current string
	field := passphraseField(hint.OwnerReset.Intro("If you have lost it, root can get a new one with").String(), &current)
	field.Label = "Current passphrase"
	form.RequireInput(field)
	return &form.Form{
		Title: "Change the owner's passphrase", Button: "Change passphrase", Fields: []*form.Field{field},
		Intro: []phrase.Text{
			"The next page shows the new passphrase, once. It applies to all your appliances, and logs out the browsers that used the old one.",
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			var change control.PassphraseChange
			err := s.continueAsOwner(ctx, func() (_ string, err error) {
				change, err = s.replacePassphrase(ctx, current)
				return change.Passphrase, err
			})
			result := form.Done("Changed the owner's passphrase.")
			for _, part := range change.Others {
				if part.Error != nil {
					result.IsWarning = true
					result.Details = append(result.Details, phrase.Sprintf(
						"%s accepts the old one until it meets another of your appliances: %s", part.Appliance, part.Error.Msg))
				}
			}
			return withPassphrase(result, change.Passphrase), err
		},
	}, nil
}

// replacePassphrase asks for the current one even in a session with the key, as a change of the password does.
func (s *Server) replacePassphrase(ctx context.Context, current string) (change control.PassphraseChange, _ error) {
	unlocked, err := s.sessions.Unlock(current, s.unlock)
	if err != nil {
		return change, problem.Errorf(problem.CodeWrongPassphrase, "%s", problem.AsError(err).Msg)
	}
	defer unlocked.Close()
	err = s.API.ChangePassphrase(owner.WithKey(ctx, asOwnersKey(unlocked)), control.None{}, func(latest control.PassphraseChange) error {
		change = latest
		return nil
	})
	return change, err
}

func (s *Server) releaseOwner(r *http.Request) (*form.Form, error) {
	if _, err := s.ownerForForm(r); err != nil {
		return nil, err
	}
	stored, err := s.stored()
	if err != nil {
		return nil, err
	}
	return &form.Form{
		Title: "Release " + s.API.Name(), Button: "Release appliance", Danger: true,
		Intro: []phrase.Text{
			"The owner's passphrase then no longer works for this appliance, and the browsers that used it here are logged out.",
			"The appliance stays paired, and all copying continues.",
		},
		Warn: func(context.Context) ([]phrase.Text, error) {
			if stored.Password.Hash != nil {
				return nil, nil
			}
			return []phrase.Text{"This web UI has no password, so logging in will need a one-time link from a terminal."}, nil
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.ReleaseOwner(ctx, control.None{})
			return form.Done("%s has no owner now.", s.API.Name()), err
		},
	}, nil
}
