package web

import (
	"context"
	"net/http"
	"path"
	"strings"

	"btrmesh/mesh/control"
)

func (s *Server) restoreFile(r *http.Request) (*form, error) {
	at := locationOf(r)
	list, err := s.API.ListFiles(r.Context(), control.ListFiles{Path: at.address(), At: at.At, Limit: 1})
	if err != nil {
		return nil, err
	}
	req := control.RestoreFile{Path: at.address(), At: list.At.Snapshot}
	destination, err := s.destinationField(r.Context(), list, &req.To)
	restore := func(ctx context.Context, j *job) (result outcome, err error) {
		err = s.API.RestoreFile(ctx, req, func(progress control.FileRestore) error {
			j.bytes.Store(progress.DoneBytes)
			result = outcome{Notice: "Restored " + progress.To, Details: progress.Warnings}
			return nil
		})
		return result, err
	}
	return &form{
		Title: "Restore " + at.Name(), Button: "Restore",
		Intro: []string{"This restores " + at.address() + " as it was at " + s.style().Moment(list.At.TakenAt) + "."},
		Fields: withTolerance(&req.AllowMissing, &req.SkipDamaged,
			destination, checkbox("overwrite", "Overwrite existing files", &req.Overwrite)),
		submit: func(ctx context.Context) (outcome, error) {
			check := req
			check.Dry = dryRun // reports a bad destination in the form, however slow the copies are
			if err := s.API.RestoreFile(ctx, check, func(control.FileRestore) error { return nil }); err != nil {
				return outcome{}, err
			}
			return s.jobs.run(ctx, "Restoring "+at.address(), restore)
		},
	}, err
}

// destinationField proposes the original place of a file, if its share is live on this appliance.
func (s *Server) destinationField(ctx context.Context, list control.FileList, to *string) (*field, error) {
	pools, err := s.API.LocalPools(ctx)
	var dirs []string
	for _, p := range pools {
		dirs = append(dirs, p.Path)
	}
	f := &field{
		Name: "destination", Label: "Restore to", Help: "A path below " + strings.Join(dirs, " or ") + ".",
		codes: []string{control.CodeFileExists, control.CodeBadDestination, control.CodeNeedsRoot, control.CodeUsage},
	}
	if list.LiveDir != "" {
		f.Value = path.Join(list.LiveDir, list.Path)
		f.Default = f.Value
	}
	f.read = func(_, text string) error {
		if text != f.Default { // only a restore without a destination recreates deleted parent directories
			*to = strings.TrimSpace(text)
		}
		return nil
	}
	return f, err
}
