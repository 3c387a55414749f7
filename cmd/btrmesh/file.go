package main

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"

	"btrmesh/files/browse"
	"btrmesh/files/fileapi"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/glossary"
)

func fileTimeFlag() cli.Flag {
	return flagAt.define("use the newest snapshot not after `TIME` (default: the newest that has the path)")
}

func fileCommand() command {
	return group("file",
		commandDoc{
			summary: "Find files and their versions in snapshots",
			details: "On the source, these commands search the local snapshots and every target. " + pathSyntax,
		},
		leaf{
			name: "versions", args: []string{"PATH"}, long: true, run: runFileVersions, from: true,
			help: commandDoc{
				summary:  "List the versions of a file, even a deleted one",
				details:  "Each version appears once, with the newest snapshot that has it. " + pathSyntax,
				examples: []string{"sudo btrmesh file versions /tank/photos/beach.jpg"},
			},
		},
		leaf{
			name: "ls", args: []string{"[DIR]"}, long: true, from: true, check: checkFileList, run: runFileList, flags: []cli.Flag{
				fileTimeFlag(), flagDeleted.define("list the entries that no longer exist"),
			},
			help: commandDoc{
				summary: "List a directory as it was, or its deleted entries",
				details: "Without DIR, --deleted lists the deletions of the last 30 days in all shares. " + pathSyntax + " " + timeSyntax,
				examples: []string{
					"sudo btrmesh file ls photos/2026 --at yesterday", "sudo btrmesh file ls photos --deleted", "sudo btrmesh file ls --deleted",
					"sudo btrmesh file ls photos --from /mnt/usb/vault",
				},
			},
		},
		leaf{
			name: "find", args: []string{"WORD..."}, long: true, run: runFileFind, from: true,
			flags: []cli.Flag{flagIn.define("search only `PATH`: a share, a folder in it, or a directory with shares")},
			help: commandDoc{
				summary: "Search all shares and snapshots for a name",
				details: "Each WORD is part of a name or a quoted shell pattern; order and case are ignored. One must match the file's name, " +
					"and the others may match its folders or its share.",
				examples: []string{"sudo btrmesh file find tax 2025", "sudo btrmesh file find beach --in photos"},
			},
		},
		fileTestLeaf())
}

// apiPath converts a path for the API. It accepts raw bytes as well as the escapes that btrmesh prints.
func apiPath(typed string) string { return shell.EscapePath(shell.UnescapePath(typed)) }

// workingDir returns the real current directory for the API, or "" if it was deleted or another appliance answers.
func (s *session) workingDir() string {
	if s.forwardedTo != "" {
		return ""
	}
	dir, _ := syscall.Getwd()
	return shell.EscapePath(dir)
}

// rejectEmpty fails if a flag was given without a value, as happens with an unset shell variable.
func (s *session) rejectEmpty(flags ...textFlag) error {
	for _, f := range flags {
		if s.given(f) && s.text(f) == "" {
			return problem.Usage("--%s is empty.", f.name())
		}
	}
	return nil
}

func runFileVersions(s *session) error {
	req := fileapi.FileRequest{Path: apiPath(s.arg(0)), Cwd: s.workingDir()}
	a, err := callOrBrowse(s, control.RouteFileVersions, (*browse.Browser).Versions, req)
	if err != nil {
		return err
	}
	titles := []string{"SNAPSHOT", "MODIFIED", ">SIZE", "LAST SEEN", "LOCATION"}
	return s.listFiles(a.Head, a.Raw, newTable(titles, a.Value, func(v fileapi.FileVersion) row {
		return row{cells: []cell{
			textCell(v.Snapshot), s.at(v.ModifiedAt), s.fileSize(v.File), s.ago(v.TakenAt),
			s.placeCell(v.Locations...),
		}}
	}), "No versions.")
}

// checkFileList lets only the recent deletions do without a directory.
func checkFileList(c *cli.Context) error {
	if c.NArg() == 0 && (!flagDeleted.value(c) || c.IsSet(flagAt.name())) {
		return withUsage(c, problem.Usage("%s needs DIR.", commandPath(c)))
	}
	return nil
}

func runFileList(s *session) error {
	if err := s.rejectEmpty(flagAt); err != nil {
		return err
	}
	if s.arg(0) == "" {
		return s.listRecentDeletions()
	}
	req := fileapi.ListFiles{
		Path: apiPath(s.arg(0)), Cwd: s.workingDir(), At: s.text(flagAt), Deleted: s.has(flagDeleted), Limit: fileapi.MaxFilePage,
	}
	a, err := allPages(func(previous fileapi.FileList) (control.Answer[fileapi.FileList], error) {
		req.After = previous.Next
		if previous.At != nil {
			req.At = previous.At.Snapshot // a newer snapshot may have appeared
		}
		return callOrBrowse(s, control.RouteFileList, (*browse.Browser).List, req)
	}, appendEntries)
	if err != nil {
		return err
	}
	titles, none := []string{"NAME", ">SIZE", "MODIFIED"}, "The directory is empty."
	if req.Deleted {
		titles, none = append(titles, "SNAPSHOT"), "No deleted entries directly in this folder. Without a folder, all shares are searched."
	}
	var notes []string
	if at := a.Value.At; at != nil {
		notes = append(notes, fmt.Sprintf("Using %s on %s.", s.snapshotLabel(*at), strings.Join(s.places(at.Locations...), ", ")))
	}
	t := newTable(titles, a.Value.Entries, func(e fileapi.FileEntry) row { return s.entryRow(e.Name, e) })
	return s.listFiles(a.Head, a.Raw, t, none, notes...)
}

// listFiles is like list, but fails afterwards if a place that was not searched may change the result.
func (s *session) listFiles(h control.Head, raw []byte, t *table, none string, notes ...string) error {
	if err := s.list(h, raw, t, none, notes...); err != nil {
		return err
	}
	return checkComplete(h, len(t.rows) == 0)
}

// checkComplete fails if a place that was not searched may change an answer. One that is away on purpose only refutes an empty one.
func checkComplete(h control.Head, isEmpty bool) error {
	var places []string
	for _, gap := range h.Silent {
		place := glossary.Address(h.Appliance, gap.Appliance+":"+gap.Pool)
		if (gap.Incomplete || (gap.Away && isEmpty)) && !slices.Contains(places, place) {
			places = append(places, place)
		}
	}
	if len(places) > 0 {
		return fail.SearchIncomplete(enumerate(places, "and"))
	}
	return nil
}

// allPages combines the pages of a list into one answer. fetch gets the pages so far, and join adds one to them.
func allPages[Page any](
	fetch func(previous Page) (control.Answer[Page], error), join func(previous, next Page) (joined Page, more bool),
) (all control.Answer[Page], err error) {
	for more := true; more; {
		page, err := fetch(all.Value)
		if err != nil {
			return all, err
		}
		for _, gap := range all.Silent {
			i := slices.IndexFunc(page.Silent, func(other problem.Silence) bool {
				return other.Appliance == gap.Appliance && other.Pool == gap.Pool && other.Reason == gap.Reason
			})
			if i < 0 {
				page.Silent = append(page.Silent, gap)
			} else if gap.Incomplete { // later pages name their snapshot
				page.Silent[i] = gap
			}
		}
		all.Head = page.Head
		all.Value, more = join(all.Value, page.Value)
	}
	raw, err := control.Encode(all.Head, all.Value)
	all.Raw = bytes.TrimSpace(raw)
	return all, err
}

func appendEntries(previous, next fileapi.FileList) (fileapi.FileList, bool) {
	next.Entries = slices.Insert(next.Entries, 0, previous.Entries...)
	return next, next.Next != ""
}

func (s *session) entryRow(name string, e fileapi.FileEntry) row {
	return row{cells: []cell{fileCell(name, e.File), s.fileSize(e.File), s.at(e.ModifiedAt), textCell(e.Snapshot)}}
}

// fileCell marks a directory with a slash and, on a terminal, shows the target of a link.
func fileCell(name string, f fileapi.File) cell {
	if f.Type == fileapi.FileDirectory {
		name += "/"
	}
	c := textCell(name)
	if f.Type == fileapi.FileSymlink {
		c.text += " -> " + f.LinkTarget
	}
	return c
}

func (s *session) fileSize(f fileapi.File) cell {
	if f.Type != fileapi.FileRegular {
		return s.bytes(nil)
	}
	return s.bytes(&f.SizeBytes)
}

func (s *session) snapshotLabel(snap fileapi.FileSnapshot) string {
	return fmt.Sprintf("snapshot %s (%s)", snap.Snapshot, s.Moment(snap.TakenAt))
}
