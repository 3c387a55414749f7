package web

import (
	"context"
	"net/http"
	"path"
	"slices"
	"strings"

	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

func (s *Server) restoreFile(r *http.Request) (*form, error) {
	at := locationOf(r)
	list, err := s.API.ListFiles(r.Context(), control.ListFiles{Path: at.address(), At: at.At, Limit: 1})
	if err != nil {
		return nil, err
	}
	req := control.RestoreFile{Path: at.address(), Missing: true, Undoable: true}
	intro := "This restores the newest version of " + at.address() + "."
	if at.At != "" {
		req.At = list.At.Snapshot
		intro = "This restores " + at.address() + " as it was at " + s.style().Moment(list.At.TakenAt) + "."
	}
	destination, err := s.destinationField(r.Context(), list, &req.To)
	restore := func(ctx context.Context, j *job) (result outcome, err error) {
		err = s.API.RestoreFile(ctx, req, func(progress control.FileRestore) error {
			j.bytes.Store(progress.DoneBytes)
			result = restoredFiles(progress)
			return nil
		})
		return result, err
	}
	return &form{
		Title: "Restore " + at.Name(), Button: "Restore",
		Intro: []string{intro, "In a folder that exists, only the missing files are restored unless you choose to overwrite."},
		Fields: withTolerance(&req.AllowMissing, &req.SkipDamaged,
			destination, checkbox("overwrite", "Overwrite existing files", &req.Overwrite)),
		submit: func(ctx context.Context) (outcome, error) {
			check := req
			check.Dry = dryRun // reports a bad destination in the form, however slow the copies are
			if err := s.checkRestore(ctx, check); err != nil {
				return outcome{}, err
			}
			return s.jobs.run(ctx, "Restoring "+at.address(), restore)
		},
	}, err
}

// checkRestore performs a dry run, but not the search for missing files, which may take long.
func (s *Server) checkRestore(ctx context.Context, req control.RestoreFile) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	accepted := false
	err := s.API.RestoreFile(ctx, req, func(plan control.FileRestore) error {
		if plan.MissingOnly {
			accepted = true
			cancel()
		}
		return nil
	})
	if accepted {
		return nil
	}
	return err
}

func restoredFiles(r control.FileRestore) outcome {
	details := slices.Concat(r.Missing, r.Warnings)
	if r.SavedSnapshot != "" {
		details = append(details, "To undo this, restore it from snapshot "+r.SavedSnapshot+", which is kept for 7 days.")
	}
	return outcome{Notice: say.FileRestored(r), Details: details}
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
