package web

import (
	"cmp"
	"context"
	"net/http"
	"path"
	"slices"
	"strings"

	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

// restoreFile restores the parameter "file" from "snapshot". They default to the path and time of the page.
func (s *Server) restoreFile(r *http.Request) (*form, error) {
	page := locationOf(r)
	at := page.In(cmp.Or(r.FormValue("file"), page.Path), cmp.Or(r.FormValue("snapshot"), page.At))
	list, err := s.API.ListFiles(r.Context(), control.ListFiles{Path: at.address(), At: at.At, Limit: 1})
	if err != nil {
		return nil, err
	}
	req := control.RestoreFile{Path: at.address(), Missing: true, Undoable: true}
	name := cmp.Or(at.Path, list.Share)
	intro := "This restores the newest version of " + name + "."
	if at.At != "" {
		req.At = list.At.Snapshot
		intro = "This restores " + name + " from the restore point of " + s.locale().When(list.At.TakenAt) + "."
	}
	isFolder := len(list.Entries) == 0 || list.Entries[0].Path != list.Path
	if isFolder {
		intro += " If the folder exists, only its missing files are restored unless you choose to overwrite."
	}
	destination, err := s.destinationField(r.Context(), list, path.Base(name), &req.To)
	if err != nil {
		return nil, err
	}
	tolerance := withTolerance(&req.AllowMissing, &req.SkipDamaged)
	for _, f := range tolerance {
		f.Advanced = !isFolder
	}
	restore := func(ctx context.Context, j *job) (result outcome, err error) {
		err = s.API.RestoreFile(ctx, req, func(progress control.FileRestore) error {
			j.bytes.Store(progress.DoneBytes)
			result = restoredFiles(progress)
			return nil
		})
		return result, err
	}
	return &form{
		Title: "Restore " + path.Base(name), Button: "Restore", Intro: []string{intro},
		Fields: append([]*field{destination, overwriteField(&req.Overwrite)}, tolerance...),
		submit: func(ctx context.Context) (outcome, error) {
			check := req
			check.Dry = dryRun // reports a bad destination in the form, however slow the copies are
			if err := s.checkRestore(ctx, check); err != nil {
				return outcome{}, err
			}
			return s.jobs.run(ctx, "Restoring "+name, restore)
		},
	}, nil
}

const undoOverwrite = "To undo this, open Versions and restore the version that was overwritten. It is kept for 7 days."

func overwriteField(to *bool) *field {
	f := checkbox("overwrite", "Overwrite existing files", to)
	f.Help = "Their present state is saved in a restore point first. For 7 days, you can get it back from Versions."
	return f
}

// restoreFiles restores each value of the parameter "select", which is SNAPSHOT/PATH, to its original place.
func (s *Server) restoreFiles(r *http.Request) (*form, error) {
	var files []location
	var names []string
	for _, value := range r.Form["select"] {
		snapshot, file, _ := strings.Cut(value, "/")
		files = append(files, locationOf(r).In(file, snapshot))
		names = append(names, cleanPath(file))
	}
	if len(files) == 0 {
		return nil, control.Usage("no file is selected. Go back and tick the files to restore.")
	}
	var overwrite bool
	count := s.locale().Count(int64(len(files)), "item")
	restore := func(ctx context.Context, j *job) (outcome, error) { return s.restoreEach(ctx, j, files, overwrite) }
	return &form{
		Title: "Restore " + count, Button: "Restore", Fields: []*field{overwriteField(&overwrite)},
		Intro: []string{
			"This restores " + strings.Join(names, ", ") + " to the original place.",
			"Files that exist stay as they are unless you choose to overwrite.",
		},
		submit: func(ctx context.Context) (outcome, error) { return s.jobs.run(ctx, "Restoring "+count, restore) },
	}, nil
}

// restoreEach stops at the first error, which then lists what was restored.
func (s *Server) restoreEach(ctx context.Context, j *job, files []location, overwrite bool) (outcome, error) {
	var details []string
	var restored int64
	var canUndo bool
	for _, file := range files {
		var last control.FileRestore
		before := j.DoneBytes()
		req := control.RestoreFile{Path: file.address(), At: file.At, Missing: true, Undoable: true, Overwrite: overwrite}
		err := s.API.RestoreFile(ctx, req, func(progress control.FileRestore) error {
			j.bytes.Store(before + progress.DoneBytes)
			last = progress
			return nil
		})
		switch {
		case err == nil:
			restored++
			canUndo = canUndo || last.SavedSnapshot != ""
			details = slices.Concat(details, []string{say.FileRestored(last)}, last.Warnings)
		case control.AsError(err).Code == control.CodeFileExists:
			details = append(details, file.Path+" exists and was not overwritten")
		default:
			failure := *control.AsError(err)
			failure.Facts = slices.Concat(failure.Facts, details)
			return outcome{}, &failure
		}
	}
	if canUndo {
		details = append(details, undoOverwrite)
	}
	l := s.locale()
	return outcome{Notice: "Restored " + l.Number(restored) + " of " + l.Count(int64(len(files)), "item"), Details: details}, nil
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
		details = append(details, undoOverwrite)
	}
	return outcome{Notice: say.FileRestored(r), Details: details}
}

// destinationField proposes the original place of a file, if its share is live on this appliance, or else a
// new name in a pool.
func (s *Server) destinationField(ctx context.Context, list control.FileList, name string, to *string) (*field, error) {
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
	} else if len(dirs) > 0 {
		f.Value = path.Join(dirs[0], "restored-"+name)
	}
	f.read = func(_, text string) error {
		if text != f.Default { // only a restore without a destination recreates deleted parent directories
			*to = strings.TrimSpace(text)
		}
		return nil
	}
	return f, err
}
