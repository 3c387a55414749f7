package main

import (
	"cmp"
	"context"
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
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

const noMatches = "No matching files."

var foundTitles = []string{"PATH", ">SIZE", "MODIFIED", "SNAPSHOT"}

const flagIn textFlag = "in"

func runFileFind(s *session) error {
	if err := s.rejectEmpty(flagIn); err != nil {
		return err
	}
	if i := slices.IndexFunc(s.args(), path.IsAbs); i >= 0 {
		return problem.Usage("%s is a path, not part of a name.", s.arg(i)).Hint(hint.FileFind.ForBlank("WORD").With("--in", s.arg(i)))
	}
	words := apiPath(strings.Join(s.args(), " "))
	in := apiPath(s.text(flagIn))
	if in != "" {
		err := s.findInShare(fileapi.FindFiles{Path: in, Cwd: s.workingDir(), Pattern: words, Words: true})
		mayHaveShares := path.IsAbs(in) && err != nil && problem.AsError(err).Code == problem.CodeShareNotFound
		if !mayHaveShares {
			return err
		}
	}
	return s.findEverywhere(fileapi.SearchFiles{Words: words, Below: in, Limit: fileapi.MaxFilePage})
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
		notes = append(notes, hint.FileFind.For(req.Pattern).With("--in", other).Intro("To search another share of the same name").String())
	}
	return s.listFiles(a.Head, a.Raw, t, noMatches, notes...)
}

// findEverywhere prints the matches in all shares as they arrive.
func (s *session) findEverywhere(req fileapi.SearchFiles) error {
	fromDisk := func(ctx context.Context, disk *browse.Backup, req fileapi.SearchFiles, send func(fileapi.FoundFiles) error) error {
		return disk.Browser(time.Now()).Search(ctx, req, send)
	}
	printed := map[string]bool{}
	var found foundInShares
	err := followOrRead(s, control.RouteFileSearch, fromDisk, req, func(a control.Answer[fileapi.FoundFiles]) error {
		found.add(s, a)
		if s.json {
			return nil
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
	case len(printed) == 0 && !s.json:
		if err := s.list(found.last.Head, nil, &table{titles: foundTitles}, noMatches); err != nil {
			return err
		}
	case !s.json:
		gaps := each(found.last.Silent, func(one problem.Silence) string { return say.Silence(one, found.last.Time).String() })
		if err := s.note(gaps...); err != nil {
			return err
		}
	}
	return found.finish(s, "add a word to narrow the search")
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
		found.add(s, a)
		return nil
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

func (f *foundInShares) add(s *session, a control.Answer[fileapi.FoundFiles]) {
	s.now = a.Time
	f.last = a
	if !a.Value.Partial {
		f.answers = append(f.answers, a.Value)
	}
}

// printJSON prints the answers that have entries or a problem, or else an empty one. Each names all places that were not searched.
func (f *foundInShares) printJSON(s *session) error {
	answers := seq.Filter(f.answers, func(a fileapi.FoundFiles) bool { return len(a.Entries) > 0 || a.Problem != "" })
	if len(answers) == 0 {
		answers = []fileapi.FoundFiles{{Entries: []fileapi.FileEntry{}}}
	}
	for i, answer := range answers {
		answer.Pending = len(answers) - 1 - i
		line, err := control.Encode(f.last.Head, answer)
		if err != nil {
			return err
		}
		if err := s.print(string(line)); err != nil {
			return err
		}
	}
	return nil
}

// finish prints the answers with --json, and reports what they lack. advice is for a share whose answer was cut short.
func (f *foundInShares) finish(s *session, advice string) error {
	if len(f.answers) == 0 || f.last.Value.Pending > 0 {
		return problem.Errorf(problem.CodeDaemonUnreachable, "the daemon stopped before every share was searched.")
	}
	if s.json {
		if err := f.printJSON(s); err != nil {
			return err
		}
	}
	var notes, failed []string
	for _, answer := range f.answers {
		if answer.More {
			notes = append(notes, "The list for "+answer.Share+" is cut short; "+advice+".")
		}
		if answer.Problem != "" {
			notes = append(notes, answer.Share+" was not fully searched: "+answer.Problem.String())
			failed = append(failed, answer.Share)
		}
	}
	if err := s.note(notes...); err != nil {
		return err
	}
	isEmpty := !slices.ContainsFunc(f.answers, func(answer fileapi.FoundFiles) bool { return len(answer.Entries) > 0 })
	if err := checkComplete(f.last.Head, isEmpty); err != nil || len(failed) == 0 {
		return err
	}
	return fail.SearchIncomplete(enumerate(failed, "and"))
}
