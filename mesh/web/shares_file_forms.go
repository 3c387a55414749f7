package web

import (
	"cmp"
	"context"
	"net/http"
	"path"
	"slices"
	"strings"

	"btrmesh/files/fileapi"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// restoreFile restores the parameter "file" from "snapshot". They default to the path and time of the page.
func (s *Server) restoreFile(r *http.Request) (*form.Form, error) {
	page := locationOf(r)
	at := page.In(cmp.Or(r.FormValue("file"), page.Path), cmp.Or(r.FormValue("snapshot"), page.At))
	list, err := s.API.ListFiles(r.Context(), fileapi.ListFiles{Path: at.address(), At: at.At, Limit: 1})
	if err != nil {
		return nil, err
	}
	req := fileapi.RestoreFile{Path: at.address()}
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
	tolerance := withRestoreOptions(&req.AllowMissing, &req.SkipDamaged, &req.NoLimit)
	for _, f := range tolerance {
		f.Advanced = f.Advanced || !isFolder
	}
	fields := append([]*form.Field{destination, overwriteField(&req.Overwrite)}, tolerance...)
	fields = append(fields, forceField(&req.Force))
	var withMoved bool
	if isFolder && list.LiveDir != "" {
		fields = append(fields, movedField(&withMoved))
	}
	if isFolder && at.At == "" && list.LiveDir != "" {
		fields = slices.Insert(fields, 0, sinceField(r.URL.Query().Get("since"), &req.Since))
		// A usage error may now concern either field.
		destination.Codes = slices.DeleteFunc(destination.Codes, func(code string) bool { return code == problem.CodeUsage })
	}
	restore := func(ctx context.Context, j *job) (result form.Outcome, err error) {
		defer s.searches.forget()
		err = s.API.RestoreFile(ctx, req, func(progress fileapi.FileRestore) error {
			j.bytes.Store(progress.DoneBytes)
			result = s.locale().restoredFiles(progress)
			return nil
		})
		return result, err
	}
	return &form.Form{
		Title: "Restore " + path.Base(name), Button: "Restore", Intro: []phrase.Text{phrase.Of(intro)},
		Fields: fields,
		Submit: func(ctx context.Context) (form.Outcome, error) {
			req.SkipMoved = new(!withMoved && !req.Overwrite)
			check := req
			check.DryRun = true // reports a bad destination in the form, however slow the copies are
			if err := s.checkRestore(ctx, check); err != nil {
				return form.Outcome{}, err
			}
			return s.jobs.run(ctx, "Restoring "+name, restore)
		},
	}, nil
}

const undoOverwrite = "To undo this, open Versions and restore the version that was overwritten. It is kept for 7 days."

// pathsLeft names the paths that an overwrite has kept, if there are any.
func pathsLeft(r fileapi.FileRestore) []string {
	if r.LeftPaths == 0 {
		return nil
	}
	return []string{"Left " + say.PathsLeft(r)}
}

func sinceField(value string, to *string) *form.Field {
	return &form.Field{
		Name: "since", Label: "Deleted since", Value: value,
		Help: "Such as yesterday or 2026-12-22 14:00. Leave it empty for all files that were ever deleted, or to overwrite.",
		Read: func(_, text string) error {
			*to = strings.TrimSpace(text)
			return nil
		},
	}
}

func movedField(to *bool) *form.Field {
	f := form.Checkbox("moved", "Also restore files that were only moved", to)
	f.Help = "They then exist in both places."
	f.Advanced = true
	return f
}

// pathsMoved says where the missing paths have gone that were only moved, if there are any.
func pathsMoved(r fileapi.FileRestore) []string {
	if r.MovedPaths == 0 {
		return nil
	}
	return []string{say.PathsMoved(r) + ": " + say.SomePaths(say.Moves(r), r.MovedPaths)}
}

func overwriteField(to *bool) *form.Field {
	f := form.Checkbox("overwrite", "Overwrite existing files", to)
	f.Help = "Their present state is saved in a restore point first. For 7 days, you can get it back from Versions."
	return f
}

func forceField(to *bool) *form.Field {
	f := form.Checkbox("force", "Overwrite even if a file is open or cannot be saved first", to)
	f.Help = "You may be unable to undo this."
	f.Advanced = true
	return f
}

// restoreFiles restores each file of a selection to its original place.
func (s *Server) restoreFiles(r *http.Request) (*form.Form, error) {
	chosen, err := s.selectionOf(r)
	if err != nil {
		return nil, err
	}
	intro, err := s.describeSelection(r.Context(), chosen)
	if err != nil {
		return nil, err
	}
	var overwrite bool
	var bandwidth fileapi.Bandwidth
	name := s.locale().nameOf(chosen)
	restore := func(ctx context.Context, j *job) (form.Outcome, error) {
		defer s.searches.forget()
		searching, silent := problem.WithSilences(ctx)
		files, isCut, err := s.filesOf(searching, chosen)
		if err != nil {
			return form.Outcome{}, err
		}
		count := s.locale().Count(int64(len(files)), "item")
		if isCut {
			count += ". More were deleted, so restore again"
		}
		result, err := s.API.RestoreFiles(ctx, restoresOf(files, overwrite, bandwidth), j.bytes.Store)
		out := form.Outcome{Files: s.locale().describeRestores(result)}
		if err != nil {
			return out, err
		}
		out.Notice = phrase.Sprintf("Restored %s of %s", s.locale().Number(result.Count()), count)
		for _, gap := range seq.Filter(silent(), func(gap problem.Silence) bool { return gap.Incomplete || gap.Away }) {
			out.Details = append(out.Details, phrase.Sprintf("%s could not be searched, and may have further deleted files",
				phrase.PlaceAt(gap.Appliance+":"+gap.Pool)))
			out.IsWarning = true
		}
		if slices.ContainsFunc(result.Restored, func(r fileapi.FileRestore) bool { return r.CanUndo }) {
			out.Hints = hint.List{say.RemoveRestored(chosen.share.address())}
		}
		return out, nil
	}
	return &form.Form{
		Title: "Restore " + name, Button: "Restore", Carried: []string{selectParam},
		Fields: []*form.Field{overwriteField(&overwrite), noLimitField(&bandwidth.NoLimit)},
		Intro:  phrase.Each(append(intro, "Each goes to its original place. Files that exist stay as they are unless you choose to overwrite.")),
		Submit: func(ctx context.Context) (form.Outcome, error) { return s.jobs.run(ctx, "Restoring "+name, restore) },
	}, nil
}

// restoresOf returns the requests for some files of one share. The missing files of a restore point need only one.
func restoresOf(files []location, overwrite bool, bandwidth fileapi.Bandwidth) (reqs []fileapi.RestoreFile) {
	paths := map[string][]string{}
	for _, file := range files {
		paths[file.At] = append(paths[file.At], file.Path)
	}
	for _, file := range files {
		req := fileapi.RestoreFile{Path: file.address(), At: file.At, Overwrite: overwrite, Bandwidth: bandwidth}
		together, isDue := paths[file.At]
		if !overwrite && len(together) > 1 {
			req.Path = file.In("", "").address()
			req.Only = together
			delete(paths, file.At)
		}
		if isDue {
			reqs = append(reqs, req)
		}
	}
	return reqs
}

// describeRestores sums up the result of a selection in a few lines, however many files it has.
func (l locale) describeRestores(result fileapi.FileRestores) (details []string) {
	var names, notes []string
	var count int64
	for _, r := range result.Restored {
		switch {
		case r.Unchanged, r.MissingOnly && r.MissingPaths == 0:
			notes = append(notes, say.FileRestored(r))
		case r.MissingOnly:
			count += r.MissingPaths
			for _, rel := range r.Missing {
				names = append(names, path.Join(r.To, rel))
			}
		default:
			count++
			names = append(names, r.To)
		}
		notes = slices.Concat(notes, pathsMoved(r), pathsLeft(r), l.plainEach(r.Warnings))
	}
	slices.Sort(notes)
	details = slices.Compact(notes)
	if count > 0 {
		details = slices.Insert(details, 0, "Restored "+say.SomePaths(names[:min(len(names), maxSummarized)], count))
	}
	switch existing := result.Existing; {
	case len(existing) == 1:
		details = append(details, existing[0]+" exists and was not overwritten")
	case len(existing) > 1:
		details = append(details, someFiles(existing)+" exist and were not overwritten")
	}
	if result.Unfinished != nil {
		details = append(details, "The restore of "+result.Unfinished.To+" did not finish")
	}
	if result.CanUndo() {
		details = append(details, undoOverwrite)
	}
	return details
}

// maxSummarized limits the restored paths that the result of a selection names.
const maxSummarized = 5

// checkRestore performs a dry run, but not the search for missing files, which may take long.
func (s *Server) checkRestore(ctx context.Context, req fileapi.RestoreFile) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	accepted := false
	err := s.API.RestoreFile(ctx, req, func(plan fileapi.FileRestore) error {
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

func (l locale) restoredFiles(r fileapi.FileRestore) form.Outcome {
	result := form.Outcome{Notice: phrase.Of(say.FileRestored(r))}
	if len(r.Deletions) == 0 {
		result.Files = r.Missing
	}
	for _, d := range r.Deletions {
		result.Files = append(result.Files, say.Deleted(d, l.Exactly)+": "+say.SomePaths(d.Paths, d.Count))
	}
	result.Files = slices.Concat(result.Files, pathsMoved(r), pathsLeft(r))
	result.Details = slices.Clone(r.Warnings)
	if r.SavedSnapshot != "" {
		result.Details = append(result.Details, undoOverwrite)
	}
	if r.CanRollBack {
		result.Hints = hint.List{say.RemoveLeft(r)}
	}
	if r.CanUndo && !r.Overwrites {
		result.Hints = hint.List{say.RemoveRestored(r.To)}
	}
	return result
}

// destinationField proposes the original place of a file, if its share is live on this appliance, or else a
// new name in a pool.
func (s *Server) destinationField(ctx context.Context, list fileapi.FileList, name string, to *string) (*form.Field, error) {
	pools, err := withoutVaults(s.API.LocalPools(ctx))
	var dirs []string
	for _, p := range pools {
		dirs = append(dirs, p.Path)
	}
	f := &form.Field{
		Name: "destination", Label: "Restore to", Help: "A path below " + strings.Join(dirs, " or ") + ".",
		Codes: []string{problem.CodeFileExists, problem.CodeBadDestination, problem.CodeNeedsRoot, problem.CodeUsage},
	}
	if list.LiveDir != "" {
		f.Value = path.Join(list.LiveDir, list.Path)
		f.Default = f.Value
	} else if len(dirs) > 0 {
		f.Value = path.Join(dirs[0], "restored-"+name)
	}
	f.Read = func(_, text string) error {
		if text != f.Default { // only a restore without a destination recreates deleted parent directories
			*to = strings.TrimSpace(text)
		}
		return nil
	}
	return f, err
}
