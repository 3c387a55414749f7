package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/web/form"
)

// poolOptions lists pools after an empty choice with the label none.
func (s *Server) poolOptions(none string, pools []control.Pool) []form.Option {
	options := []form.Option{{Value: "", Label: none}}
	for _, p := range pools {
		options = append(options, form.Option{Value: p.Name, Label: p.Name + s.locale().freeSpace(p)})
	}
	return options
}

func (s *Server) allowPool(r *http.Request) (*form.Form, error) {
	req := control.AllowPool{Pool: param(r, "pool"), Appliance: param(r, "appliance"), AllMembers: param(r, "all-members") != ""}
	grantee := req.Appliance
	if req.AllMembers {
		grantee = control.AllMembers
	}
	pools, err := withoutVaults(s.API.LocalPools(r.Context()))
	var current control.Grant
	for _, p := range pools {
		g := grantOf(p, req.Appliance)
		if req.AllMembers {
			g = p.AllMembers
		}
		if g != nil && p.Name == req.Pool {
			current = *g
		}
	}
	shares := current.Shares
	if more := r.FormValue("add-share"); more != "" && len(shares) > 0 && !slices.Contains(shares, more) {
		shares = append(slices.Clone(shares), more)
	}
	return &form.Form{
		Title: "Access of " + grantee + " to pool " + req.Pool, Button: "Save", Edits: true,
		Fields: []*form.Field{{
			Name: "quota", Label: "Quota", Value: input.SizeText(orZero(current.QuotaBytes)), Default: "off",
			Help: "For example 500G or 2 TB.", Read: form.Into(&req.QuotaBytes, input.SizeOrOff),
		}, {
			Name: "min-keep", Label: "Keep restore points for at least", Value: input.SecondsText(orZero(current.MinKeepSeconds)),
			Default: "off", Help: "For example 30d. The other appliance cannot shorten this.",
			Read: form.Into(&req.MinKeepSeconds, input.SecondsOrOff),
		}, {
			Name: "shares", Label: "Allowed shares", Kind: form.LinesField, Value: strings.Join(shares, "\n"),
			Help: "One per line. Leave empty to allow all.", Read: form.Into(&req.Shares, form.Lines),
		}, guardField(current, &req)},
		Warn: func(context.Context) ([]phrase.Text, error) { return phrase.Each(form.CommaWarnings(req.Shares)), nil },
		Submit: func(ctx context.Context) (form.Outcome, error) {
			req.Clear = append(req.Clear, clearedLimits(current, req)...)
			_, err := s.API.AllowPool(ctx, req)
			return form.Done("Saved the access of %s to pool %s.", grantee, req.Pool), err
		},
	}, err
}

// guardField edits the threshold of the mass-change guard.
func guardField(current control.Grant, req *control.AllowPool) *form.Field {
	f := &form.Field{
		Name: "guard", Label: "Mass-change guard", Default: fmt.Sprint(control.DefaultGuardPercent, "%"),
		Value: fmt.Sprint(cmp.Or(current.GuardPercent, control.DefaultGuardPercent), "%"),
		Help:  "Warn and pin a restore point when this part of a share's files is lost in a day, or off.",
	}
	if current.GuardOff {
		f.Value = off
	}
	f.Read = func(what, text string) error {
		percent, err := input.PercentOrOff(what, text)
		switch {
		case !f.Edited:
		case err != nil:
			return err
		case percent == 0:
			req.Clear = append(req.Clear, control.GrantGuard)
		default:
			req.GuardPercent = percent
		}
		return nil
	}
	return f
}

func orZero(n *int64) int64 { return *cmp.Or(n, new(int64)) }

// clearedLimits lists the limits that a grant has and a submitted form lacks.
func clearedLimits(current control.Grant, req control.AllowPool) (cleared []control.GrantLimit) {
	if current.QuotaBytes != nil && req.QuotaBytes == 0 {
		cleared = append(cleared, control.GrantQuota)
	}
	if current.MinKeepSeconds != nil && req.MinKeepSeconds == 0 {
		cleared = append(cleared, control.GrantMinKeep)
	}
	if len(current.Shares) > 0 && len(req.Shares) == 0 {
		cleared = append(cleared, control.GrantShares)
	}
	return cleared
}

func (s *Server) denyPool(r *http.Request) (*form.Form, error) {
	req := control.DenyPool{Pool: param(r, "pool"), Appliance: param(r, "appliance"), AllMembers: param(r, "all-members") != ""}
	who := req.Appliance
	if req.AllMembers {
		who = "the members without their own access"
	}
	return &form.Form{
		Title: "Stop accepting copies from " + who + "?", Button: "Deny access", Danger: true,
		Intro: []phrase.Text{phrase.Sprintf("Pool %s refuses new copies at once. The existing ones stay, and you can allow access again.",
			req.Pool)},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.DenyPool(ctx, req)
			return form.Done("Pool %s no longer accepts copies from %s.", req.Pool, who), err
		},
	}, nil
}
