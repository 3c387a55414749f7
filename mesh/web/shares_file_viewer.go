package web

import (
	"context"
	"errors"
	"net/http"
	"path"

	"btrmesh/files/fileapi"
	"btrmesh/files/preview"
	"btrmesh/internal/problem"
)

// viewerPage shows one version of a file.
type viewerPage struct {
	Share    subject
	File     location
	Entry    fileapi.FileEntry
	Text     *preview.Text  // nil unless it is a text file
	Error    *problem.Error // of reading the text
	Restores restoreChoices

	Previous, Next string // URLs of the adjacent pictures in its folder and restore point
}

func (s *Server) viewer(r *http.Request) (any, error) {
	ctx, _ := problem.WithSilences(r.Context()) // the page has one version, so other places cannot add to it
	of, err := s.subjectNamed(ctx, param(r, "share"))
	if err != nil {
		return nil, err
	}
	file := location{Share: of.Address}.In(r.FormValue("path"), r.FormValue("at"))
	list, err := s.API.ListFiles(ctx, fileapi.ListFiles{Path: file.address(), At: file.At, Limit: 1})
	if err != nil {
		return nil, err
	}
	if listsFolder(list) {
		return nil, problem.Usage("%s is a folder. Only a file can be viewed.", file.Name())
	}
	shown := viewerPage{Share: of, File: file, Entry: list.Entries[0]}
	shown.File.At = shown.Entry.Snapshot
	live, err := s.liveFileAt(ctx, shown.File, list)
	if err != nil {
		return nil, err
	}
	shown.Restores = s.locale().restoreChoices(shown.File.ViewURL(), shown.Entry.File, shown.Entry.FileSnapshot, live)
	switch {
	case shown.IsPicture():
		shown.Previous, shown.Next, err = s.adjacentPictures(ctx, shown.File)
	case shown.Entry.Type == fileapi.FileRegular && preview.KindOf(file.Path) == preview.KindText:
		shown.Text, shown.Error = s.readText(ctx, shown.File)
	}
	return shown, err
}

// IsPicture reports whether the page shows a picture.
func (p viewerPage) IsPicture() bool {
	return p.Entry.Type == fileapi.FileRegular && p.File.IsPicture()
}

// TextLimit is the size from which a text is truncated.
func (viewerPage) TextLimit() int64 { return preview.MaxTextBytes }

// readText returns neither result for a binary file.
func (s *Server) readText(ctx context.Context, file location) (*preview.Text, *problem.Error) {
	text, err := preview.ReadText(ctx, s.content(file))
	switch {
	case errors.Is(err, preview.ErrFormat):
		return nil, nil
	case err != nil:
		return nil, problem.AsError(err)
	}
	return &text, nil
}

// adjacentPictures returns the pages of the pictures before and after file. It gives up in a huge folder.
func (s *Server) adjacentPictures(ctx context.Context, file location) (previous, next string, _ error) {
	folder := file.In(path.Dir(file.Path), file.At)
	req := fileapi.ListFiles{Path: folder.address(), At: folder.At}
	isPassed := false
	for range fileapi.MaxFilePage / fileapi.DefaultFilePage {
		list, err := s.API.ListFiles(ctx, req)
		if err != nil {
			return "", "", err
		}
		for _, entry := range list.Entries {
			other := file.In(path.Join(folder.Path, entry.Name), file.At)
			switch {
			case other == file:
				isPassed = true
			case entry.Type != fileapi.FileRegular || !other.IsPicture():
			case isPassed:
				return previous, other.ViewURL(), nil
			default:
				previous = other.ViewURL()
			}
		}
		if list.Next == "" {
			break
		}
		req.After = list.Next
	}
	if !isPassed {
		return "", "", nil
	}
	return previous, "", nil
}
