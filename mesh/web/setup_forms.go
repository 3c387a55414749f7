package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
)

// roomiestPool returns the name of the usable pool with the most free space, or "".
func roomiestPool(pools []control.Pool) string {
	usable := seq.Filter(pools, func(p control.Pool) bool { return p.State == control.PoolOpen })
	if len(usable) == 0 {
		return ""
	}
	return slices.MaxFunc(usable, func(a, b control.Pool) int { return cmp.Compare(orZero(a.FreeBytes), orZero(b.FreeBytes)) }).Name
}

// acceptCopies lets another appliance store its copies in a local pool.
func (s *Server) acceptCopies(r *http.Request) (*form.Form, error) {
	others, err := s.otherAppliances(r.Context())
	if err != nil {
		return nil, err
	}
	pools, err := withoutVaults(s.API.LocalPools(r.Context()))
	if err != nil {
		return nil, err
	}
	var req control.AllowPool
	source := &form.Field{
		Name: "appliance", Label: "Accept copies from", Kind: form.SelectField, Read: form.Into(&req.Appliance, form.Required),
		Codes: []string{problem.CodeApplianceNotFound},
	}
	for _, a := range others {
		source.Options = append(source.Options, form.Option{Value: a.Name, Label: a.Name})
	}
	pool := &form.Field{
		Name: "pool", Label: "Keep them in pool", Kind: form.SelectField, Options: s.poolOptions("", pools)[1:], Value: roomiestPool(pools),
		Help: "You can set a quota later, under Pools.", Read: form.Into(&req.Pool, form.Required),
		Codes: []string{problem.CodePoolNotFound, problem.CodePoolAbsent},
	}
	return &form.Form{
		Title: "Accept copies on " + s.API.Name(), Button: "Accept copies", Fields: []*form.Field{source, pool},
		Intro: []phrase.Text{"The other appliance can then store copies here. It cannot read or change your shares."},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.AllowPool(ctx, req)
			return form.Done("Pool %s accepts copies from %s.", req.Pool, req.Appliance), err
		},
	}, nil
}

// testRestore restores one file from a copy and compares it with the original.
func (s *Server) testRestore(r *http.Request) (*form.Form, error) {
	shares, err := s.API.Shares(r.Context(), control.Where{})
	if err != nil {
		return nil, err
	}
	var req fileapi.TestRestore
	share := &form.Field{
		Name: "from-share", Label: "Share", Kind: form.SelectField, Options: []form.Option{{Value: "", Label: "Any share"}},
		Read: form.Into(&req.Path, form.Verbatim),
	}
	for _, one := range shares {
		if len(one.ReplicatesTo) > 0 {
			share.Options = append(share.Options, form.Option{Value: shell.EscapePath(one.Pool + ":" + one.Name), Label: one.Name})
		}
	}
	var planned control.RestoreTest
	plan := func(ctx context.Context) (err error) {
		req.DryRun = true
		planned, err = s.API.TestRestore(ctx, req)
		return err
	}
	restore := func(ctx context.Context, _ *job) (form.Outcome, error) {
		test, err := s.API.TestRestore(ctx, fileapi.TestRestore{Path: planned.Path})
		if err != nil {
			return form.Outcome{}, err
		}
		return form.Outcome{
			Notice: "The restored file matches the original", Details: []phrase.Text{phrase.Sprintf("You can delete %s.", test.To)},
		}, nil
	}
	f := &form.Form{
		Title: "Restore a test file", Button: "Restore and compare", Fields: []*form.Field{share},
		Intro: []phrase.Text{
			"This fetches one small file from its copy, saves it under a new name and compares it with the original. Nothing is overwritten.",
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			return s.jobs.run(ctx, "Restoring a test file", restore)
		},
	}
	f.DryRun = func(ctx context.Context) ([]control.Fact, error) {
		if err := plan(ctx); err != nil {
			return nil, err
		}
		f.Previewed = planned.To
		l := s.locale()
		return []control.Fact{
			{Name: "file", Text: phrase.Sprintf("%s, %s", planned.Path, l.Amount(planned.SizeBytes))},
			{Name: "from", Text: phrase.Sprintf("%s, as it was %s", l.Target(planned.Location), l.When(planned.TakenAt))},
			{Name: "saved as", Text: phrase.Of(planned.To)},
		}, nil
	}
	f.Warn = func(ctx context.Context) ([]phrase.Text, error) {
		if err := plan(ctx); err != nil || planned.To == r.PostFormValue(form.PreviewedParam) {
			return nil, err
		}
		return []phrase.Text{phrase.Sprintf("the test would write %s, which the preview did not show.", planned.To)}, nil
	}
	return f, nil
}
