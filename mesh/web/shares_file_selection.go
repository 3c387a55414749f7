package web

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"strings"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/text/say"
)

// The parameters that select several files of a share.
const (
	selectParam = "select" // SNAPSHOT/PATH, once for each file; an empty snapshot means the newest that has it
	recentParam = "recent" // the recent deletions in the folder /PATH, or wholeShare
	wholeShare  = "all"
)

// Limits of the text about a selection.
const (
	maxNamedFiles   = 20
	maxNamedOrigins = 3
)

// fileSelection is some files of one share. It lists them, or else selects its recent deletions, of which there can be any number.
type fileSelection struct {
	share  location
	listed []location
	recent string // the value of recentParam
}

// selectionOf reads the parsed form of r. If that repeats a job, it gets the selection of that.
func (s *Server) selectionOf(r *http.Request) (fileSelection, error) {
	if !r.Form.Has(selectParam) && r.Form.Has(continuesParam) {
		r.Form[selectParam] = s.jobs.selectionOf(r.FormValue(continuesParam))
	}
	chosen := fileSelection{share: locationOf(r).In("", ""), recent: r.FormValue(recentParam)}
	for _, value := range r.Form[selectParam] {
		snapshot, file, _ := strings.Cut(value, "/")
		chosen.listed = append(chosen.listed, chosen.share.In(file, snapshot))
	}
	if len(chosen.listed) == 0 && chosen.recent == "" {
		return fileSelection{}, problem.Usage("no file is selected. Go back and tick some files.")
	}
	return chosen, nil
}

// folder returns the place of the selected deletions.
func (c fileSelection) folder() location {
	if c.recent == wholeShare {
		return c.share
	}
	return c.share.In(c.recent, "")
}

// filesOf returns the files of a selection. There is at least one. isCut means that more were deleted than a search returns.
func (s *Server) filesOf(ctx context.Context, c fileSelection) (files []location, isCut bool, _ error) {
	if len(c.listed) > 0 {
		return c.listed, false, nil
	}
	found, err := s.API.RecentDeletionsIn(ctx, shell.EscapePath(c.share.Share))
	if err != nil {
		return nil, false, err
	}
	if found.Problem != "" {
		return nil, false, problem.Errorf(problem.CodeRestoreIncomplete, "%s was not fully searched: %s", found.Share, found.Problem)
	}
	dir := c.folder().Path
	for _, e := range found.Entries {
		isSelected := c.recent == wholeShare || cleanPath(path.Dir(e.Path)) == dir
		if isSelected && e.MovedTo == "" && e.Path != "." {
			files = append(files, c.share.In(e.Path, ""))
		}
	}
	if len(files) == 0 {
		return nil, false, problem.Errorf(problem.CodeFileNotFound, "%s has no recently deleted files.", path.Join(found.Share, dir))
	}
	return files, found.More, nil
}

// nameOf counts the files of a selection, if they are known.
func (l locale) nameOf(c fileSelection) string {
	if len(c.listed) == 0 {
		return "the deleted files in " + c.folder().Name()
	}
	return l.Count(int64(len(c.listed)), "item")
}

// describeSelection returns one sentence for each restore point that the files come from, or one for many.
func (s *Server) describeSelection(ctx context.Context, c fileSelection) (sentences []string, err error) {
	if len(c.listed) == 0 {
		return []string{fmt.Sprintf("This restores what was deleted there in the last %d days.", fileapi.RecentDays)}, nil
	}
	var firsts []location
	var all []string
	names := map[string][]string{}
	for _, file := range c.listed {
		if names[file.At] == nil {
			firsts = append(firsts, file)
		}
		names[file.At] = append(names[file.At], file.Path)
		all = append(all, file.Path)
	}
	if len(firsts) > maxNamedOrigins {
		return []string{"This restores " + someFiles(all) + " from " + s.locale().Count(int64(len(firsts)), "restore point") + "."}, nil
	}
	for _, file := range firsts {
		list, err := s.API.ListFiles(ctx, fileapi.ListFiles{Path: file.address(), At: file.At, Limit: 1})
		if err != nil {
			return nil, err
		}
		origin := "the newest restore point that has each"
		if file.At != "" {
			origin = "the restore point of " + s.locale().When(list.At.TakenAt)
		}
		sentences = append(sentences, "This restores "+someFiles(names[file.At])+" from "+origin+".")
	}
	return sentences, nil
}

// someFiles lists the first of some files on one line.
func someFiles(all []string) string {
	return say.SomePaths(all[:min(len(all), maxNamedFiles)], int64(len(all)))
}
