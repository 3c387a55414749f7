package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"btrmesh/internal/browse"
	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

func runFileRestore(s *session) error {
	if err := s.rejectEmpty(flagAt, flagTo); err != nil {
		return err
	}
	req := control.RestoreFile{
		Path: apiPath(s.arg(0)), Cwd: workingDir(), At: s.text(flagAt), To: apiPath(s.text(flagTo)),
		Overwrite: s.has(flagOverwrite), Tolerance: s.tolerance(), Dry: s.dry,
	}
	if req.To == "." || req.To == ".." {
		req.To += "/"
	}
	if req.To != "" && !path.IsAbs(req.To) && req.Cwd != "" {
		req.To = req.Cwd + "/" + req.To // path.Join would drop a final slash
	}
	return s.restoreFile(req, restoreFromDisk)
}

func (s *session) restoreFile(req control.RestoreFile, fromDisk diskHandler[control.RestoreFile, control.FileRestore]) error {
	progress := restoreProgress{session: s}
	err := followOrRead(s, control.RouteFileRestore, fromDisk, req, progress.update)
	switch err, result := cmp.Or(err, progress.clear()), progress.last.Value; {
	case err != nil:
		return err
	case !result.Done && !progress.last.DryRun:
		return control.Errorf(control.CodeDaemonUnreachable, "the daemon stopped before the restore was complete.")
	case s.json:
		return s.raw(progress.last.Raw)
	default:
		return s.block(s.fileRestoreLines(result)...)
	}
}

func restoreFromDisk(ctx context.Context, disk *browse.Disk, req control.RestoreFile, send func(control.FileRestore) error) error {
	return disk.Browser(time.Now()).Restore(ctx, req, send)
}

// fileRestoreLines describes the result of a restore, or the plan of a dry run.
func (s *session) fileRestoreLines(r control.FileRestore) []string {
	what := fmt.Sprintf("%s from %s on %s", r.To, s.snapshotLabel(r.FileSnapshot), enumerate(r.Locations, "and"))
	switch {
	case !r.Done && r.Overwrites:
		return []string{"Would overwrite " + what + " (nothing changed)"}
	case !r.Done:
		return []string{"Would restore " + what + " (nothing changed)"}
	}
	figures := []string{s.Units.Size(r.DoneBytes)}
	if r.Type == control.FileDirectory {
		figures = append(figures, control.Count(r.Entries, "path"))
	}
	if r.ClonedBytes > 0 {
		figures = append(figures, s.Units.Size(r.ClonedBytes)+" reflinked")
	}
	lines := []string{"✓ Restored " + what + ": " + strings.Join(figures, ", ") + "."}
	return append(lines, each(r.Warnings, func(w string) string { return detail("warning", w) })...)
}

// restoreProgress shows a file restore as one repainted line on a terminal, and as occasional lines elsewhere.
type restoreProgress struct {
	*session
	last             control.Answer[control.FileRestore]
	started, printed time.Time
	painted          bool
}

func (p *restoreProgress) update(a control.Answer[control.FileRestore]) error {
	p.last = a
	switch {
	case p.json || a.Value.Done:
		return nil
	case p.started.IsZero():
		p.started, p.printed = time.Now(), time.Now()
		// Even with --quiet: a copy that was not searched may have a newer version.
		gaps := each(a.Silent, func(one control.Silence) string { return say.Silence(one, a.Time) })
		_, err := io.WriteString(p.err.w, plain(gaps...))
		return err
	case p.err.terminal && !p.has(flagQuiet):
		p.painted = true
		_, err := io.WriteString(p.err.w, eraseLine+control.Plain(shorten(p.figures(a.Value), p.err.width)))
		return err
	case time.Since(p.printed) >= lineInterval:
		p.printed = time.Now()
		return p.note(p.figures(a.Value))
	}
	return nil
}

func (p *restoreProgress) figures(r control.FileRestore) string {
	extent := " of " + p.Units.Size(r.SizeBytes)
	if r.Type == control.FileDirectory {
		extent = " in " + control.Count(r.Entries, "path")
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
