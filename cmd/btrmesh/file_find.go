package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"btrmesh/files/browse"
	"btrmesh/files/fileapi"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

const noMatches = "No matching files."

var foundTitles = []string{"PATH", ">SIZE", "MODIFIED", "SNAPSHOT"}

// runFileFind searches one share if the first of two arguments names it, or the first of more is an absolute path. Otherwise all
// arguments are words.
func runFileFind(s *session) error {
	args := s.args()
	first, rest := args[0], strings.Join(args[1:], " ")
	everywhere := fileapi.SearchFiles{Words: apiPath(strings.Join(args, " ")), Limit: fileapi.MaxFilePage}
	mayNameShare := len(args) == 2 || (len(args) > 2 && path.IsAbs(first))
	if !mayNameShare {
		return s.findEverywhere(everywhere, nil)
	}
	err := s.findInShare(fileapi.FindFiles{Path: apiPath(first), Cwd: workingDir(), Pattern: apiPath(rest), Words: len(args) > 2})
	failure, isExplained := errors.AsType[*problem.Error](err)
	if !isExplained {
		return err
	}
	isWord := !strings.ContainsAny(first, "/@:") && first != "." && first != ".."
	switch {
	case failure.Code == problem.CodeShareNotFound && path.IsAbs(first):
		everywhere.Words = apiPath(rest)
		everywhere.Below = apiPath(first)
		return s.findEverywhere(everywhere, nil)
	case isWord && !s.json && isAboutUnknownPath(failure):
		return s.findEverywhere(everywhere, err) // the first word may be a misspelt share
	}
	return err
}

// isAboutUnknownPath reports whether the first argument of file find was found to be neither a share nor a directory.
func isAboutUnknownPath(e *problem.Error) bool {
	return slices.Contains([]string{problem.CodeShareNotFound, problem.CodeFileNotFound, problem.CodePeerUnreachable}, e.Code)
}

func (s *session) findInShare(req fileapi.FindFiles) error {
	req.Limit = fileapi.MaxFilePage
	a, err := allPages(func(previous fileapi.FileList) (control.Answer[fileapi.FileList], error) {
		req.After = previous.Next
		return callOrBrowse(s, control.RouteFileFind, (*browse.Browser).Find, req)
	}, appendEntries)
	if err != nil {
		return err
	}
	t := newTable(foundTitles, a.Value.Entries, func(e fileapi.FileEntry) row { return s.entryRow(path.Join(a.Value.Share, e.Path), e) })
	var notes []string
	if other := a.Value.Namesake; other != "" {
		notes = append(notes, hint.FileFind.For(other, req.Pattern).Intro("To search another share of the same name").String())
	} else if len(t.rows) == 0 && s.out.terminal && !s.readsBackup() && !strings.Contains(req.Path, "/") {
		notes = append(notes, hint.FileFind.For(req.Path+" "+req.Pattern).Intro("To search all shares for both words").String())
	}
	return s.listFiles(a.Head, a.Raw, t, noMatches, notes...)
}

// findEverywhere prints the matches in all shares as they arrive. If there are none, it returns ifNone, unless that is nil.
func (s *session) findEverywhere(req fileapi.SearchFiles, ifNone error) error {
	fromDisk := func(ctx context.Context, disk *browse.Backup, req fileapi.SearchFiles, send func(fileapi.FoundFiles) error) error {
		return disk.Browser(time.Now()).Search(ctx, req, send)
	}
	printed := map[string]bool{}
	var found foundInShares
	err := followOrRead(s, control.RouteFileSearch, fromDisk, req, func(a control.Answer[fileapi.FoundFiles]) error {
		if err := found.add(s, a); err != nil || s.json {
			return err
		}
		header := len(printed) == 0 && !s.has(flagNoHeader)
		t := &table{titles: foundTitles}
		for _, e := range a.Value.Entries {
			if name := path.Join(a.Value.Share, e.Path); !printed[name] {
				printed[name] = true
				t.rows = append(t.rows, s.matchRow(name, e))
			}
		}
		switch {
		case len(t.rows) == 0:
			return nil
		case s.out.terminal:
			return s.print(t.streamed(s.out, header))
		}
		return s.print(t.tsv(header))
	})
	switch {
	case err != nil:
		return err
	case len(printed) == 0 && ifNone != nil:
		return explainNoMatch(ifNone, found.last.Head)
	case len(printed) == 0 && !s.json:
		if err := s.list(found.last.Head, nil, &table{titles: foundTitles}, noMatches); err != nil {
			return err
		}
	case !s.json:
		gaps := each(found.last.Silent, func(one problem.Silence) string { return say.Silence(one, found.last.Time) })
		if err := s.note(gaps...); err != nil {
			return err
		}
	}
	return found.finish(s, "add a word to narrow the search")
}

// explainNoMatch adds the result of the search in all shares to the error about a first word that names none.
func explainNoMatch(notAShare error, searched control.Head) error {
	e := problem.AsError(notAShare).Fact("all shares were searched for both words instead, and no file matches")
	for _, gap := range searched.Silent {
		e = e.Fact("%s", say.Silence(gap, searched.Time))
	}
	return e
}

// matchRow also says on a terminal what has become of a missing path.
func (s *session) matchRow(name string, e fileapi.FileEntry) row {
	r := s.entryRow(name, e)
	if e.MovedTo != "" {
		r.cells[0].text += " (moved to " + e.MovedTo + ")"
	} else if e.Since == fileapi.FileDeleted {
		r.cells[0].text += " (deleted)"
	}
	return r
}

// streamed is like text for one of several parts of a list of foundTitles. The path comes last, so that the parts line up.
func (t *table) streamed(s screen, header bool) string {
	const sizeWidth = len("1023.9 KiB")
	rotated := table{titles: append(slices.Clone(t.titles[1:]), t.titles[0])}
	for _, r := range t.rows {
		rotated.rows = append(rotated.rows, row{cells: append(slices.Clone(r.cells[1:]), r.cells[0])})
	}
	widths := rotated.widths()
	widths[0] = max(widths[0], sizeWidth)
	return rotated.lines(s, widths, header)
}

// listRecentDeletions prints the deletions in all shares, newest first. With --json, it includes the moved paths.
func (s *session) listRecentDeletions() error {
	fromDisk := func(ctx context.Context, disk *browse.Backup, req fileapi.ListDeletions, send func(fileapi.FoundFiles) error) error {
		return disk.Browser(time.Now()).RecentDeletions(ctx, req, send)
	}
	var found foundInShares
	req := fileapi.ListDeletions{Limit: fileapi.MaxFilePage}
	err := followOrRead(s, control.RouteFileDeletions, fromDisk, req, func(a control.Answer[fileapi.FoundFiles]) error {
		return found.add(s, a)
	})
	if err != nil {
		return err
	}
	if !s.json {
		if err := s.printDeletions(found); err != nil {
			return err
		}
	}
	return found.finish(s, "name a folder to see all of its deletions")
}

func (s *session) printDeletions(found foundInShares) error {
	var deleted []fileapi.FileEntry
	var moved int64
	for _, answer := range found.answers {
		for _, e := range answer.Entries {
			e.Path = path.Join(answer.Share, e.Path)
			if e.MovedTo == "" {
				deleted = append(deleted, e)
			} else {
				moved++
			}
		}
	}
	slices.SortFunc(deleted, func(a, b fileapi.FileEntry) int {
		return cmp.Or(fileapi.NewestDeletionFirst(a, b), strings.Compare(a.Path, b.Path))
	})
	t := newTable(append(slices.Clone(foundTitles), "GONE"), deleted, func(e fileapi.FileEntry) row {
		return row{cells: append(s.entryRow(e.Path, e).cells, s.ago(e.GoneAt))}
	})
	var notes []string
	if moved > 0 {
		notes = append(notes, "Not listed: "+quantity.Count(moved, "path")+" that only moved. --json says where to.")
	}
	return s.list(found.last.Head, nil, t, fmt.Sprintf("Nothing was deleted in the last %d days.", fileapi.RecentDays), notes...)
}

// foundInShares collects the answers to a question to all shares.
type foundInShares struct {
	answers []fileapi.FoundFiles // the last of each share
	last    control.Answer[fileapi.FoundFiles]
}

// add also prints the answer with --json.
func (f *foundInShares) add(s *session, a control.Answer[fileapi.FoundFiles]) error {
	s.now = a.Time
	f.last = a
	if !a.Value.Partial {
		f.answers = append(f.answers, a.Value)
	}
	if s.json {
		return s.raw(a.Raw)
	}
	return nil
}

// finish reports what the answers lack. advice is for a share whose answer was cut short.
func (f *foundInShares) finish(s *session, advice string) error {
	if len(f.answers) == 0 || f.last.Value.Pending > 0 {
		return problem.Errorf(problem.CodeDaemonUnreachable, "the daemon stopped before every share was searched.")
	}
	var notes, failed []string
	for _, answer := range f.answers {
		if answer.More {
			notes = append(notes, "The list for "+answer.Share+" is cut short; "+advice+".")
		}
		if answer.Problem != "" {
			notes = append(notes, answer.Share+" was not fully searched: "+answer.Problem)
			failed = append(failed, answer.Share)
		}
	}
	if err := s.note(notes...); err != nil {
		return err
	}
	if err := checkComplete(f.last.Head); err != nil || len(failed) == 0 {
		return err
	}
	return fail.SearchIncomplete(enumerate(failed, "and"))
}
