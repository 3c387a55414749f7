package web

import (
	"context"
	"net/http"

	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// undoRestore removes the files that the last restore has added at or below the parameter "path".
func (s *Server) undoRestore(r *http.Request) (*form.Form, error) {
	name := r.FormValue("path")
	plan, err := s.API.UndoRestore(r.Context(), fileapi.UndoRestore{Path: name, DryRun: true})
	if err != nil {
		return nil, err
	}
	l := s.locale()
	intro := append([]string{say.RestoreUndone(plan, true, l.Exactly) + "."}, undoneFiles(plan)...)
	undo := func(ctx context.Context, _ *job) (form.Outcome, error) {
		defer s.searches.forget()
		result, err := s.API.UndoRestore(ctx, fileapi.UndoRestore{Path: name})
		if err != nil {
			return form.Outcome{}, err
		}
		return form.Outcome{Notice: phrase.Of(say.RestoreUndone(result, false, l.Exactly)), Files: undoneFiles(result)}, nil
	}
	return &form.Form{
		Title: "Undo the restore", Button: "Undo restore", Intro: phrase.Each(intro),
		Submit: func(ctx context.Context) (form.Outcome, error) { return s.jobs.run(ctx, "Undoing the restore", undo) },
	}, nil
}

func undoneFiles(r fileapi.UndoneRestore) (lines []string) {
	if r.RemovedFiles > 0 {
		lines = append(lines, "Files: "+say.SomePaths(r.Removed, r.RemovedFiles))
	}
	if r.KeptFiles > 0 {
		lines = append(lines, "Kept: "+say.FilesKept(r))
	}
	return lines
}
