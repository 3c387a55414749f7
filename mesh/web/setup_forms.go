package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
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
func (s *Server) acceptCopies(r *http.Request) (*form, error) {
	others, err := s.otherAppliances(r.Context())
	if err != nil {
		return nil, err
	}
	pools, err := withoutVaults(s.API.LocalPools(r.Context()))
	if err != nil {
		return nil, err
	}
	var req control.AllowPool
	source := &field{
		Name: "appliance", Label: "Accept copies from", Kind: selectField, read: into(&req.Appliance, required),
		codes: []string{problem.CodeApplianceNotFound},
	}
	for _, a := range others {
		source.Options = append(source.Options, option{a.Name, a.Name})
	}
	pool := &field{
		Name: "pool", Label: "Keep them in pool", Kind: selectField, Options: s.poolOptions("", pools)[1:], Value: roomiestPool(pools),
		Help: "You can set a quota later, under Pools.", read: into(&req.Pool, required),
		codes: []string{problem.CodePoolNotFound, problem.CodePoolAbsent},
	}
	return &form{
		Title: "Accept copies on " + s.API.Name(), Button: "Accept copies", Fields: []*field{source, pool},
		Intro: []string{"The other appliance can then store copies here. It cannot read or change your shares."},
		submit: func(ctx context.Context) (outcome, error) {
			_, err := s.API.AllowPool(ctx, req)
			return done("Pool %s accepts copies from %s.", req.Pool, req.Appliance), err
		},
	}, nil
}

// testRestore restores one file from a copy and compares it with the original.
func (s *Server) testRestore(r *http.Request) (*form, error) {
	shares, err := s.API.Shares(r.Context(), control.Where{})
	if err != nil {
		return nil, err
	}
	var req fileapi.TestRestore
	share := &field{Name: "from-share", Label: "Share", Kind: selectField, Options: []option{{"", "Any share"}}, read: into(&req.Path, verbatim)}
	for _, one := range shares {
		if len(one.ReplicatesTo) > 0 {
			share.Options = append(share.Options, option{shell.EscapePath(one.Pool + ":" + one.Name), one.Name})
		}
	}
	var planned control.RestoreTest
	plan := func(ctx context.Context) (err error) {
		req.DryRun = true
		planned, err = s.API.TestRestore(ctx, req)
		return err
	}
	restore := func(ctx context.Context, _ *job) (outcome, error) {
		test, err := s.API.TestRestore(ctx, fileapi.TestRestore{Path: planned.Path})
		if err != nil {
			return outcome{}, err
		}
		return outcome{Notice: "The restored file matches the original", Details: []string{"You can delete " + test.To + "."}}, nil
	}
	f := &form{
		Title: "Restore a test file", Button: "Restore and compare", Fields: []*field{share},
		Intro:  []string{"This fetches one small file from its copy, saves it under a new name and compares it with the original. Nothing is overwritten."},
		submit: func(ctx context.Context) (outcome, error) { return s.jobs.run(ctx, "Restoring a test file", restore) },
	}
	f.preview = func(ctx context.Context) ([]control.Fact, error) {
		if err := plan(ctx); err != nil {
			return nil, err
		}
		f.Previewed = planned.To
		l := s.locale()
		return []control.Fact{
			{Name: "file", Text: planned.Path + ", " + l.Amount(planned.SizeBytes)},
			{Name: "from", Text: l.Target(planned.Location) + ", as it was " + l.When(planned.TakenAt)},
			{Name: "saved as", Text: planned.To},
		}, nil
	}
	f.warn = func(ctx context.Context) ([]string, error) {
		if err := plan(ctx); err != nil || planned.To == r.PostFormValue(previewedParam) {
			return nil, err
		}
		return []string{"the test would write " + planned.To + ", which the preview did not show."}, nil
	}
	return f, nil
}
