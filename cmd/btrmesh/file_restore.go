package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"btrmesh/files/browse"
	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

// restorePath restores the file or folder that the command line names.
func (s *session) restorePath() error {
	req := fileapi.RestoreFile{
		Path: apiPath(s.arg(0)), Cwd: s.workingDir(), At: s.text(flagAt), To: apiPath(s.text(flagTo)),
		Overwrite: s.has(flagOverwrite), Force: s.has(flagForce), Since: s.text(flagSinceTime),
		Tolerance: s.tolerance(), Bandwidth: s.bandwidth(), DryRun: s.dry.DryRun,
	}
	if s.given(flagSkipMoved) {
		req.SkipMoved = new(s.has(flagSkipMoved))
	}
	if req.To == "." || req.To == ".." {
		req.To += "/"
	}
	if req.To != "" && !path.IsAbs(req.To) && req.Cwd != "" {
		req.To = req.Cwd + "/" + req.To // path.Join would drop a final slash
	}
	return s.restoreFile(req, restoreFromDisk)
}

// undoRestore reverses the last restore at the path that the command line names.
func (s *session) undoRestore() error {
	req := fileapi.UndoRestore{Path: apiPath(s.arg(0)), Cwd: s.workingDir(), DryRun: s.dry.DryRun}
	a, err := call(s, control.RouteFileUndo, req)
	if err != nil {
		return err
	}
	if s.json {
		return s.raw(a.Raw)
	}
	r := a.Value
	headline := say.RestoreUndone(r, req.DryRun, s.Moment)
	switch {
	case r.RemovedFiles == 0:
		headline += "."
	case req.DryRun:
		headline += " (nothing changed):"
	default:
		headline = "✓ " + headline + ":"
	}
	lines := append([]string{headline}, pathLines("  ", r.Removed, r.RemovedFiles)...)
	if r.KeptFiles > 0 {
		lines = append(lines, detail("kept", say.FilesKept(r)))
	}
	return s.block(lines...)
}

func (s *session) restoreFile(req fileapi.RestoreFile, fromDisk diskHandler[fileapi.RestoreFile, fileapi.FileRestore]) error {
	progress := restoreProgress{session: s}
	err := followOrRead(s, control.RouteFileRestore, fromDisk, req, progress.update)
	switch err, result := cmp.Or(err, progress.clear()), progress.last.Value; {
	case err != nil && result.CanUndo && result.MissingOnly && !s.json: // the error has the warnings
		lines := append([]string{say.FileRestored(result) + ":"}, pathLines("  ", result.Missing, result.MissingPaths)...)
		return cmp.Or(s.block(append(lines, detail("undo", say.UndoRestore(result).String()))...), err)
	case err != nil:
		return err
	case !result.Done && !progress.last.DryRun:
		return problem.Errorf(problem.CodeDaemonUnreachable, "the daemon stopped before the restore was complete.")
	case s.json:
		return s.raw(progress.last.Raw)
	default:
		return cmp.Or(s.nameGaps(progress.last.Head), s.block(s.fileRestoreLines(result)...))
	}
}

// nameGaps names the places that a restore has not searched, unless its warnings do. It does so even with --quiet,
// because they may have a newer version.
func (s *session) nameGaps(h control.Head) error {
	var lines []string
	for _, gap := range h.Silent {
		if !gap.Away || s.has(flagQuiet) {
			lines = append(lines, say.Silence(gap, h.Time).String())
		}
	}
	_, err := io.WriteString(s.err.w, plain(lines...))
	return err
}

func restoreFromDisk(ctx context.Context, disk *browse.Backup, req fileapi.RestoreFile, send func(fileapi.FileRestore) error) error {
	return disk.Browser(time.Now()).Restore(ctx, req, send)
}

// fileRestoreLines describes the result of a restore, or the plan of a dry run.
func (s *session) fileRestoreLines(r fileapi.FileRestore) []string {
	what := fmt.Sprintf("%s from %s on %s", r.To, s.snapshotLabel(r.FileSnapshot), enumerate(s.places(r.Locations...), "and"))
	switch {
	case r.Unchanged:
		return append([]string{say.FileRestored(r) + "."}, restoreWarnings(r)...)
	case r.MissingOnly:
		return s.missingLines(r)
	case !r.Done && r.Overwrites:
		return slices.Concat([]string{"Would overwrite " + what + " (nothing changed)"}, earlierNote(r), restoreWarnings(r))
	case !r.Done:
		return slices.Concat([]string{"Would restore " + what + " (nothing changed)"}, earlierNote(r), restoreWarnings(r))
	}
	figures := []string{s.Units.Size(r.DoneBytes)}
	if r.Type == fileapi.FileDirectory {
		figures = append(figures, quantity.Count(r.Entries, "path"))
	}
	if r.ResumedBytes > 0 {
		figures = append(figures, s.Units.Size(r.ResumedBytes)+" kept from an interrupted restore")
	}
	if r.ClonedBytes > 0 {
		figures = append(figures, s.Units.Size(r.ClonedBytes)+" without using new space")
	}
	lines := []string{"✓ Restored " + what + ": " + strings.Join(figures, ", ") + "."}
	return slices.Concat(lines, earlierNote(r), restoreNotes(r))
}

// earlierNote says how a deleted folder differs from its last snapshot.
func earlierNote(r fileapi.FileRestore) []string {
	if r.EarlierPaths == 0 {
		return movedLines(r)
	}
	return append([]string{detail("with", say.EarlierPaths(r))}, movedLines(r)...)
}

func restoreNotes(r fileapi.FileRestore) (lines []string) {
	if r.LeftPaths > 0 {
		lines = append(lines, detail("left", say.PathsLeft(r)))
	}
	if r.CanRollBack {
		lines = append(lines, detail("hint", say.RemoveLeft(r).String()))
	}
	if undo := say.UndoRestore(r); !undo.IsZero() {
		lines = append(lines, detail("undo", undo.String()))
	}
	return append(lines, restoreWarnings(r)...)
}

func restoreWarnings(r fileapi.FileRestore) []string {
	return each(phrase.Strings(r.Warnings), func(w string) string { return detail("warning", w) })
}

// missingLines describes a restore of the missing entries of a directory.
func (s *session) missingLines(r fileapi.FileRestore) []string {
	lines := []string{"✓ " + say.FileRestored(r) + ", " + s.Units.Size(r.DoneBytes) + ":"}
	switch {
	case r.MissingPaths == 0:
		lines = []string{say.FileRestored(r) + ". To replace changed files, add --at TIME --overwrite."}
	case !r.Done:
		lines = []string{fmt.Sprintf("Would restore %s in %s (nothing changed):", quantity.Count(r.MissingPaths, "missing path"), r.To)}
	}
	if len(r.Deletions) == 0 {
		return slices.Concat(lines, pathLines("  ", r.Missing, r.MissingPaths), movedLines(r), restoreNotes(r))
	}
	return slices.Concat(lines, s.deletionLines(r), movedLines(r), restoreNotes(r))
}

// movedLines lists the missing paths that have only moved.
func movedLines(r fileapi.FileRestore) []string {
	if r.MovedPaths == 0 {
		return nil
	}
	lines := append([]string{"  " + say.PathsMoved(r) + ":"}, pathLines("    ", say.Moves(r), r.MovedPaths)...)
	return lines
}

// deletionLines lists the missing paths by the time of their deletion.
func (s *session) deletionLines(r fileapi.FileRestore) (lines []string) {
	const maxGroups = 10
	earlier := r.MissingPaths
	for _, d := range r.Deletions[:min(len(r.Deletions), maxGroups)] {
		lines = append(lines, "  "+say.Deleted(d, s.Moment)+":")
		lines = append(lines, pathLines("    ", d.Paths, d.Count)...)
		earlier -= d.Count
	}
	if earlier > 0 {
		lines = append(lines, "  Deleted earlier: "+quantity.Count(earlier, "path"))
	}
	if len(r.Deletions) > 1 && r.SinceAt.IsZero() {
		lines = append(lines, detail("note", "--since TIME selects only the recent deletions"))
	}
	return lines
}

// pathLines lists the first of count paths.
func pathLines(indent string, first []string, count int64) []string {
	lines := each(first, func(name string) string { return indent + name })
	if more := count - int64(len(first)); more > 0 {
		lines = append(lines, fmt.Sprintf("%sand %d more", indent, more))
	}
	return lines
}

// restoreProgress shows a file restore as one repainted line on a terminal, and as occasional lines elsewhere.
type restoreProgress struct {
	*session
	last             control.Answer[fileapi.FileRestore]
	started, printed time.Time
	painted          bool
}

func (p *restoreProgress) update(a control.Answer[fileapi.FileRestore]) error {
	p.last = a
	switch {
	case p.json || a.Value.Done:
		return nil
	case p.started.IsZero():
		p.started, p.printed = time.Now(), time.Now()
	case p.err.terminal && !p.has(flagQuiet):
		p.painted = true
		_, err := io.WriteString(p.err.w, eraseLine+shell.Plain(shorten(p.figures(a.Value), p.err.width)))
		return err
	case time.Since(p.printed) >= lineInterval:
		p.printed = time.Now()
		return p.note(p.figures(a.Value))
	}
	return nil
}

func (p *restoreProgress) figures(r fileapi.FileRestore) string {
	extent := " of " + p.Units.Size(r.SizeBytes)
	if r.Type == fileapi.FileDirectory {
		extent = " in " + quantity.Count(r.Entries, "path")
	}
	rate := p.Units.Rate(float64(r.DoneBytes) / time.Since(p.started).Seconds())
	return fmt.Sprintf("%s  %s%s  %s", path.Base(r.To), p.Units.Size(r.DoneBytes), extent, rate)
}

func (p *restoreProgress) clear() error {
	if !p.painted {
		return nil
	}
	_, err := io.WriteString(p.err.w, eraseLine)
	return err
}
