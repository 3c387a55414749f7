package browse

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"syscall"
	"time"

	"btrmesh/internal/filetree"
	"btrmesh/internal/nesting"
	"btrmesh/mesh/control"
)

// maxNamedPaths limits the paths that the result of a restore lists.
const maxNamedPaths = 20

// refilling restores the missing entries of a directory that exists. Each appears at once and replaces nothing,
// so repeating an interrupted restore completes it.
type refilling struct {
	*restoring // of the directory itself, which is never run
	req        control.RestoreFile
	spelling   *spelling // of the destination

	passed    map[string]bool // paths of the share that were dealt with but are still missing
	failures  []string
	hasDamage bool // a failure is due to unreadable data
}

// restoreMissing restores the entries of the chosen snapshot that the destination lacks or, if no time was
// given, those of all snapshots.
func (r *restoring) restoreMissing(ctx context.Context, req control.RestoreFile) error {
	dir, err := r.dest.OpenDir()
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	system, err := r.dest.FileSystem()
	if err != nil {
		return err
	}
	f := refilling{restoring: r, req: req, spelling: newSpelling(dir, system), passed: map[string]bool{}}
	h := r.history
	snapshots := []*snapshot{r.root.snapshot}
	parts := r.parts
	if req.At == "" {
		snapshots = h.finishedSnapshots()
		parts = h.parts(snapshots, true, nesting.Options{AcceptDamage: true})
		parts = append(slices.Clone(r.parts), parts...) // a part can have snapshots that are newer than the share's
	}
	if err := f.visitAll(ctx, h, ".", snapshots); err != nil {
		return err
	}
	for _, p := range parts {
		if err := f.visitPart(ctx, p); err != nil {
			return err
		}
	}
	if req.At == "" {
		h.needAll()
	}
	return f.finish()
}

func (f *refilling) visitPart(ctx context.Context, p *part) error {
	if p.State == nesting.Missing && !p.Tentative && slices.Contains(f.parts, p) {
		f.warn("no copy was found of the nested subvolume " + control.EscapePath(p.Path))
	}
	if p.State != nesting.Found || len(p.own) == 0 {
		return nil
	}
	roots := p.history.stat(ctx, StatQuery{Path: "."}, copiesOf(p.own[0]))
	if len(roots) == 0 {
		f.failures = append(f.failures, "no copy of the nested subvolume "+control.EscapePath(p.Path)+" can be read.")
		return nil
	}
	if err := f.refillParentsOf(p); err != nil {
		return err
	}
	if err := f.visit(ctx, p.Path, roots[0]); err != nil {
		return err
	}
	return f.visitAll(ctx, p.history, p.Path, p.own)
}

// visitAll visits every entry below the path of h in some snapshots. at is the place of h's share in the outer one.
func (f *refilling) visitAll(ctx context.Context, h *history, at string, snapshots []*snapshot) error {
	below := SearchQuery{Range: filetree.Range{Dir: h.path, Recursive: true}, Limit: maxMatches}
	for c := h.cursor(below, snapshots...); ; c.advance() {
		next, err := c.peek(ctx)
		if next == nil {
			return err
		}
		if err := f.visit(ctx, path.Join(at, next.Entry.Path), *next); err != nil {
			return err
		}
	}
}

// visit restores a path of the share if it is missing.
func (f *refilling) visit(ctx context.Context, name string, seen sighting) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if time.Since(f.reported) >= progressInterval {
		if err := f.report(filetree.Totals{}); err != nil {
			return err
		}
	}
	rel, _ := filetree.Rel(f.history.path, name)
	dest, err := f.spelling.open(rel)
	if errors.Is(err, filetree.ErrSymlink) || errors.Is(err, syscall.ENOTDIR) {
		return nil // a directory above it was replaced, which was reported when it was visited
	}
	if err != nil {
		return err
	}
	defer dest.Close()
	switch {
	case dest.Exists && seen.Entry.IsDir() && !dest.IsDir:
		f.warn(control.EscapePath(rel) + " is no longer a directory, so its former contents were not restored")
		return nil
	case dest.Exists, dest.MissingParents > 0, f.passed[name]: // a missing parent stands for its contents
		return nil
	case dest.OtherMount && !f.browser.Root:
		f.warn("paths in other mounts were not restored; only root may write there")
		return nil
	}
	stored := f.spelling.stored(rel)
	entry := destination{Destination: dest, name: path.Join(f.dest.name, control.EscapePath(stored))}
	err = f.restoreEntry(ctx, name, seen, entry)
	switch {
	case errors.Is(err, fs.ErrExist): // someone has just created it
		return nil
	case errors.Is(err, filetree.ErrCannotStore) && !seen.Entry.IsRegular() && !seen.Entry.IsDir():
		f.passed[name] = true
		f.lost.Add(filetree.Losses{Omitted: filetree.OnePath(name)})
		return nil
	case errors.Is(err, filetree.ErrCannotStore) && f.spelling.substitute(rel):
		return f.visit(ctx, name, seen)
	case errors.Is(err, filetree.ErrCannotStore):
		f.passed[name] = true
		f.failures = append(f.failures, control.EscapePath(rel)+": "+filetree.ErrCannotStore.Error()+".")
		return nil
	case isAboutOneEntry(err):
		f.passed[name] = true
		failure := control.AsError(err)
		f.failures = append(f.failures, failure.Msg)
		f.hasDamage = f.hasDamage || failure.Code == control.CodeFileUnreadable || failure.Code == control.CodeSnapshotDamaged
		return nil
	case err != nil:
		return entry.explain(err)
	}
	if base := path.Base(stored); base != path.Base(rel) {
		f.lost.Add(filetree.Losses{Renamed: filetree.OnePath(path.Join(path.Dir(name), base))})
	}
	f.noteRestored(name, stored)
	return nil
}

// isAboutOneEntry reports whether other entries may still be restored after err.
func isAboutOneEntry(err error) bool {
	e, ok := errors.AsType[*control.Error](err)
	return ok && slices.Contains([]string{
		control.CodeFileUnreadable, control.CodeSnapshotDamaged, control.CodePartMissing, control.CodeFileNotFound,
		control.CodeSnapshotNotFound,
	}, e.Code)
}

func (f *refilling) noteRestored(name, rel string) {
	if f.req.DryRun {
		f.passed[name] = true
	}
	f.status.MissingPaths++
	if len(f.status.Missing) < maxNamedPaths {
		f.status.Missing = append(f.status.Missing, control.EscapePath(rel))
	}
}

// restoreEntry restores a file or tree from the snapshot in which it was seen or, if no time was given, from the
// newest intact one.
func (f *refilling) restoreEntry(ctx context.Context, name string, seen sighting, dest destination) error {
	places := f.browser.placesOf(f.history.share, name)
	h := newHistory(f.history.library, places[0].share, places[0].path)
	h.span(ctx, places)
	at := ""
	if f.req.At != "" {
		at = seen.snapshot.name
	}
	accept := tolerance{missing: f.req.AllowMissing, damage: f.req.SkipDamaged, uncopied: true}
	t, err := h.selectTree(ctx, at, accept)
	if err != nil || f.req.DryRun {
		return err
	}
	one := restoring{
		tree: t, browser: f.browser, accept: accept, dest: dest, stubs: map[string]bool{}, finished: f.finished,
		reported: f.reported, room: f.room,
	}
	one.send = func(progress control.FileRestore) error {
		if time.Since(f.reported) < progressInterval {
			return nil
		}
		shown := f.status
		shown.Entries = progress.Entries
		shown.DoneBytes = progress.DoneBytes
		f.reported = time.Now()
		return f.send(shown)
	}
	if err := one.run(ctx); err != nil {
		return err
	}
	f.finished = one.finished
	f.lost.Add(one.lost)
	f.skipped.Add(one.skipped)
	for _, warning := range slices.Concat(t.warnings, one.status.Warnings) {
		f.warn(warning)
	}
	return nil
}

// finish reports the totals, and returns an error if something could not be restored.
func (f *refilling) finish() error {
	if err := f.report(filetree.Totals{}); err != nil {
		return err
	}
	if len(f.failures) == 0 {
		return nil
	}
	e := control.Errorf(control.CodeRestoreIncomplete, "%d of %s in %s cannot be restored.", len(f.failures),
		control.Count(f.status.MissingPaths+int64(len(f.failures)), "missing path"), f.dest.name)
	for _, failure := range f.failures[:min(len(f.failures), maxNamedPaths)] {
		e = e.Fact("%s", failure)
	}
	if f.hasDamage {
		e = e.Fact("--skip-damaged restores the readable files of a damaged folder")
	}
	return e
}
