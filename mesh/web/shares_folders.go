package web

import (
	"context"
	"net/http"
	"path"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// sizesParam selects the folder whose largest subfolders the page of a share shows.
const sizesParam = "sizes"

// foldersCard shows the largest subfolders of a folder in a live share.
type foldersCard struct {
	folderLink
	Parents []folderLink // from the top of the share
	Sizes   control.FolderSizes
	Bars    []folderBar
}

// folderLink leads to the sizes of a folder.
type folderLink struct {
	Name, URL  string
	IsMeasured bool
}

type folderBar struct {
	say.FolderBar
	Link    *folderLink // nil if there is nothing to open
	Ignores []ignoreLink
}

// ignoreLink proposes to leave a folder out of one vault.
type ignoreLink struct{ Label, URL string }

func ignoreLinks(of subject, places []sharePlace, folder string) (links []ignoreLink) {
	vaults := seq.Filter(places, sharePlace.CanIgnore)
	for _, v := range vaults {
		label := "Leave out"
		if len(vaults) > 1 {
			label += " of " + v.Name
		}
		links = append(links, ignoreLink{label, of.URL("do", "ignore", "task", v.Task.Name, "folder", path.Join(of.Path, folder))})
	}
	return links
}

// foldersOf returns nil unless the subject is a live share. It starts no measurement.
func (s *Server) foldersOf(of subject, places []sharePlace, folder string) *foldersCard {
	if of.Path == "" || of.Replica != nil {
		return nil
	}
	linkTo := func(folder string) folderLink {
		_, isMeasured := s.API.KnownFolders(of.Path, folder)
		return folderLink{path.Base(path.Join(of.Share, folder)), of.URL(sizesParam, folder), isMeasured}
	}
	folder = path.Clean(folder)
	card := &foldersCard{folderLink: linkTo(folder)}
	card.Sizes, card.IsMeasured = s.API.KnownFolders(of.Path, folder)
	for _, bar := range say.FolderBars(card.Sizes) {
		shown := folderBar{FolderBar: bar}
		if bar.Path != "" {
			shown.Ignores = ignoreLinks(of, places, bar.Path)
		}
		if bar.HasSubfolders {
			shown.Link = new(linkTo(bar.Path))
		}
		card.Bars = append(card.Bars, shown)
	}
	for below := folder; card.IsMeasured && below != "."; below = path.Dir(below) {
		card.Parents = slices.Insert(card.Parents, 0, linkTo(path.Dir(below)))
	}
	return card
}

func (s *Server) measureFolders(r *http.Request) (*form.Form, error) {
	req := control.MeasureFolders{Share: param(r, "share"), Folder: param(r, sizesParam)}
	name := path.Join(req.Share, req.Folder)
	measure := func(ctx context.Context, j *job) (form.Outcome, error) {
		err := s.API.MeasureFolders(ctx, req, func(sizes control.FolderSizes) error {
			return j.follow(control.Operation{Step: s.locale().Count(sizes.Total.Files, "file"), DoneBytes: sizes.Total.Bytes})
		})
		return form.Outcome{Notice: phrase.Sprintf("Measured the folders of %s", name)}, err
	}
	return &form.Form{Title: "Find the largest folders of " + name, Button: "Measure", Submit: func(ctx context.Context) (form.Outcome, error) {
		result, err := s.jobs.run(ctx, "Measuring the folders of "+name, measure)
		if hasEnded := result.Notice != ""; hasEnded { // otherwise the progress is at the top of the page
			result.Next = link(shareURL(req.Share), sizesParam, req.Folder) + "#folders"
		}
		return result, err
	}}, nil
}
