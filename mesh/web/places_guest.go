package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/web/form"
)

const guestsPath = "/guests"

// guestRow is a line of the list of guests.
type guestRow struct {
	control.Guest
	Standing standing
	Keeps    string // how long deleted files stay
}

var guestStandings = map[control.GuestState]standing{
	control.GuestOK: {good, "Admitted"}, control.GuestFull: {warn, "Full"}, control.GuestInvited: {idle, "Invited"},
	control.GuestExpired: {warn, "Invitation expired"}, control.GuestUnavailable: {warn, "Unavailable"},
}

func (s *Server) guests(r *http.Request) (any, error) {
	all, err := s.API.Guests(r.Context(), control.None{})
	var rows []guestRow
	for _, g := range all {
		rows = append(rows, guestRow{g, guestStandings[g.State], s.locale().Span(quantity.Seconds(float64(g.MinKeepSeconds)))})
	}
	return rows, err
}

func termsFields(now control.Guest, quota, minKeep *int64) []*form.Field {
	quotaText := ""
	if now.QuotaBytes > 0 {
		quotaText = input.SizeText(now.QuotaBytes)
	}
	return []*form.Field{{
		Name: "quota", Label: "Quota", Value: quotaText, Help: "For example 500G or 2 TB. Deleted files count until they expire.",
		Read: form.Into(quota, input.Size),
	}, {
		Name: "min-keep", Label: "Keep deleted files for", Value: input.SecondsText(now.MinKeepSeconds), Default: "off",
		Help: "Within this time, your friend can undo what an attacker has deleted.", Read: form.Into(minKeep, input.SecondsOrOff),
	}}
}

func withWarnings(result form.Outcome, warnings []phrase.Text) form.Outcome {
	for _, warning := range warnings {
		result.Details = append(result.Details, phrase.Sprintf("Warning: %s.", warning))
	}
	return result
}

func (s *Server) hostVault(*http.Request) (*form.Form, error) {
	const usualMinKeep = 30 * 24 * 60 * 60
	req := control.HostVault{QuotaBytes: new(int64), MinKeepSeconds: new(int64)}
	directory := &form.Field{
		Name: "directory", Label: "Directory", Help: "A new or empty one in a pool, such as /tank/guests/nas-a.",
		Read:  form.Into(&req.Directory, form.Required),
		Codes: []string{problem.CodeBadDestination, problem.CodePoolAbsent, problem.CodeVaultExists, problem.CodeNeedsRoot},
	}
	name := &form.Field{
		Name: "name", Label: "Name", Advanced: true, Help: "By default, the last part of the directory.",
		Read:  form.Into(&req.Name, form.Trimmed),
		Codes: []string{problem.CodeBadName, problem.CodeNameTaken},
	}
	terms := termsFields(control.Guest{MinKeepSeconds: usualMinKeep}, req.QuotaBytes, req.MinKeepSeconds)
	return &form.Form{
		Title: "Host a friend's vault", Button: "Create invitation", Fields: slices.Concat([]*form.Field{directory}, terms, []*form.Field{name}),
		Intro: []phrase.Text{"Your friend reaches only this directory, and you see only the sizes and times of encrypted files."},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			made, err := s.API.HostVault(ctx, req)
			result := invitation("Invited "+made.Guest.Name, made.Code, cmp.Or(cmp.Or(made.Gateways...), made.Address),
				"Give this line to your friend, who pastes it under Places, “Add a place”. It is shown only now, and works once until "+
					s.locale().Date(made.Guest.ExpiresAt)+".")
			if len(made.Gateways) == 0 {
				result.Details = append(result.Details, "Your friend must be able to reach this appliance: forward its TCP port, or use a gateway.")
			}
			result.Next = guestsPath
			return withWarnings(result, phrase.Each(made.Warnings)), err
		},
	}, nil
}

// guestOf returns the guest that a request names.
func (s *Server) guestOf(r *http.Request) (control.GuestChange, error) {
	return s.API.EndGuest(r.Context(), control.EndGuest{Guest: param(r, "guest"), Dry: dryRun})
}

func (s *Server) limitGuest(r *http.Request) (*form.Form, error) {
	found, err := s.guestOf(r)
	if err != nil {
		return nil, err
	}
	req := control.LimitGuest{Guest: found.Guest.Name, QuotaBytes: new(int64), MinKeepSeconds: new(int64)}
	return &form.Form{
		Title: "Limits of guest " + req.Guest, Button: "Save", Edits: true,
		Fields: termsFields(found.Guest, req.QuotaBytes, req.MinKeepSeconds),
		Submit: func(ctx context.Context) (form.Outcome, error) {
			change, err := s.API.LimitGuest(ctx, req)
			return withWarnings(form.Done("Saved the limits of %s.", req.Guest), phrase.Each(change.Warnings)), err
		},
	}, nil
}

func (s *Server) endGuest(r *http.Request) (*form.Form, error) {
	would, err := s.guestOf(r)
	if err != nil {
		return nil, err
	}
	name := would.Guest.Name
	return &form.Form{
		Title: "End the access of " + name + "?", Button: "End access", Danger: true,
		Intro: []phrase.Text{"This will " + would.Plan.Would + "."}, Fields: []*form.Field{form.Confirmation(name)},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.EndGuest(ctx, control.EndGuest{Guest: name})
			return form.Done("Ended the access of %s.", name), err
		},
	}, nil
}
