package browse

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"sync"
	"syscall"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/fileapi"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
)

// maxNamedPaths limits the paths that the result of a restore lists.
const maxNamedPaths = 20

// The reasons to leave a missing entry out.
var (
	errStaleJournal = errors.New("the database of the journal has changed")
	errStaleRef     = errors.New("git has packed its references since")
	errRejected     = errors.New("the rollback of a folder has rejected it")
)

// refilling restores the missing entries of a directory that exists. Each appears at once and replaces nothing,
// so repeating an interrupted restore completes it.
type refilling struct {
	*restoring // of the directory itself, which is never run
	req        fileapi.RestoreFile
	spelling   *spelling // of the destination

	save func() error // keeps the state before the first change

	// passed has the paths of the share that were dealt with but are still missing, and where each was seen.
	passed    map[string]*snapshot
	rejected  filetree.Paths    // left out, because only rejected states have them
	journals  filetree.Paths    // left out, because their databases have changed
	refs      filetree.Paths    // left out, because git has packed them
	moved     map[string]string // see noteMoves; by the former path in the share
	split     map[string]bool   // the directories above those, if they are left out
	counted   map[string]bool   // the paths in the result
	deletions deletions
	failures  []string
	hints     hint.List // for the databases among the failures
	hasDamage bool      // a failure is due to unreadable data
}

// restoreMissing restores the entries of the chosen snapshot that the destination lacks or, if no time was
// given, those of all snapshots that no rollback has rejected.
func (r *restoring) restoreMissing(ctx context.Context, req fileapi.RestoreFile) error {
	dir, err := r.dest.OpenDir()
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	system, err := r.dest.FileSystem()
	if err != nil {
		return err
	}
	f := refilling{restoring: r, req: req, spelling: newSpelling(dir, system), passed: map[string]*snapshot{}}
	f.moved = map[string]string{}
	f.split = map[string]bool{}
	f.counted = map[string]bool{}
	f.save = sync.OnceValue(func() error { return r.saveBeforeRefill(ctx) })
	h := r.history
	snapshots := h.currentSince(r.status.SinceAt, h.finishedSnapshots())
	if req.At != "" {
		snapshots = h.snapshotsAt(req.At, r.root.snapshot)
	}
	parts := r.parts
	if req.At == "" { // a part can have snapshots that are newer than the share's
		parts = slices.Concat(r.parts, h.partsOverTime(snapshots, nesting.Options{AcceptDamage: true}))
	} else if len(snapshots) > 1 {
		parts = slices.Concat(r.parts, h.parts(snapshots, true, nesting.Options{AcceptDamage: true}))
	}
	deleted := seq.Filter(parts, func(p *part) bool {
		return p.State == nesting.Found && req.To == "" && !h.hasEntryFor(p) && h.newPathOf(p) == ""
	})
	for _, rejected := range []bool{false, true} {
		if err := f.visitAll(ctx, h, ".", f.filter(h, snapshots, rejected)); err != nil {
			return err
		}
		for _, p := range parts {
			if err := f.visitPart(ctx, p, rejected); err != nil {
				return err
			}
		}
	}
	for _, p := range seq.Filter(deleted, h.hasDirectoryFor) {
		f.warn(h.becameDirectory(p))
	}
	if req.At == "" {
		h.needAll()
	}
	return f.finish()
}

// passesOver reports whether the entries of a snapshot of h are only counted.
func (f *refilling) passesOver(h *history, s *snapshot) bool {
	return f.req.At == "" && h.isRejected(s)
}

// filter returns either the snapshots that the restore passes over, or the others.
func (f *refilling) filter(h *history, snapshots []*snapshot, rejected bool) []*snapshot {
	return slices.DeleteFunc(slices.Clone(snapshots), func(s *snapshot) bool {
		isUnreadable := rejected && !s.wasRead() // that must not fail a restore which takes nothing from it
		return f.passesOver(h, s) != rejected || isUnreadable
	})
}

func (f *refilling) visitPart(ctx context.Context, p *part, rejected bool) error {
	if p.State == nesting.Missing && !p.Tentative && slices.Contains(f.parts, p) {
		f.warn(phrase.Sprintf("no copy was found of the nested subvolume %s", shell.EscapePath(p.Path)))
	}
	own := f.filter(p.history, p.history.currentSince(f.status.SinceAt, p.own), rejected)
	if len(own) == 0 {
		return nil
	}
	if to := f.noteMovedPart(p); to != "" && f.req.SkipMoved {
		return f.visitMovedPart(ctx, p, to, own)
	}
	roots := p.history.stat(ctx, StatQuery{Path: "."}, copiesOf(own[0]))
	if len(roots) == 0 {
		f.failures = append(f.failures, "no copy of the nested subvolume "+shell.EscapePath(p.Path)+" can be read.")
		return nil
	}
	if err := f.refillParentsOf(p); err != nil {
		return err
	}
	if err := f.visit(ctx, p.history, p.Path, roots[0]); err != nil {
		return err
	}
	return f.visitAll(ctx, p.history, p.Path, own)
}

// visitAll visits the entries below the path of h in some snapshots that the destination may lack. at is the place of h's
// share in the outer one.
func (f *refilling) visitAll(ctx context.Context, h *history, at string, snapshots []*snapshot) error {
	if len(snapshots) == 0 {
		return nil
	}
	if err := f.noteMoves(ctx, h, at, snapshots); err != nil {
		return err
	}
	scope := everything()
	if f.writesIntoLive(h, at) {
		live := &snapshot{}
		scope = h.scopeOf(ctx, Missing, live, snapshots...)
	}
	for c := h.cursorIn(scope, filetree.Range{Dir: h.path, Recursive: true}, snapshots...); ; c.advance() {
		next, err := c.peek(ctx)
		if next == nil {
			return err
		}
		if err := f.visit(ctx, h, path.Join(at, next.Entry.Path), *next); err != nil {
			return err
		}
	}
}

// writesIntoLive reports whether the entries of h, whose share is at a path in the outer one, return to that share.
func (f *refilling) writesIntoLive(h *history, at string) bool {
	outer := f.history
	return outer.isOriginalPlace(f.dest) && h.share.Dir == path.Join(outer.share.Dir, at)
}

// visit restores a path of the share if it is missing. seen belongs to h.
func (f *refilling) visit(ctx context.Context, h *history, name string, seen sighting) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if time.Since(f.reported) >= progressInterval {
		if err := f.report(filetree.Totals{}); err != nil {
			return err
		}
	}
	rel, _ := filetree.Rel(f.history.path, name)
	if slices.Contains(f.browser.Pools, shell.UnescapePath(f.dest.name)) && nesting.Contains(btrfs.DirName, rel) {
		return nil // no snapshot of a pool's top has it, unless its holder lies
	}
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
		f.warn(phrase.Sprintf("%s is no longer a directory, so its former contents were not restored", shell.EscapePath(rel)))
		return nil
	case dest.Exists, f.passed[name] != nil, f.skipsAsMoved(name):
		return nil
	case dest.MissingParents > 0 && !f.split[path.Dir(name)]: // a missing parent stands for its contents
		return nil
	case h.wasGoneBefore(ctx, seen, f.status.SinceAt):
		return nil
	case f.passesOver(h, seen.snapshot):
		f.passed[name] = seen.snapshot
		f.rejected.Add(filetree.OnePath(rel))
		return nil
	case dest.OtherMount && !f.browser.Root:
		f.warn("paths in other mounts were not restored; only root may write there")
		return nil
	}
	return f.refill(ctx, h, name, seen, dest)
}

// refill restores a missing path of the share, and records the outcome.
func (f *refilling) refill(ctx context.Context, h *history, name string, seen sighting, dest *filetree.Destination) error {
	rel, _ := filetree.Rel(f.history.path, name)
	stored := f.spelling.stored(rel)
	entry := destination{Destination: dest, name: path.Join(f.dest.name, shell.EscapePath(stored))}
	err := f.restoreEntry(ctx, name, seen, entry)
	switch {
	case errors.Is(err, fs.ErrExist): // someone has just created it
		return nil
	case errors.Is(err, errRejected):
		f.passed[name] = seen.snapshot
		f.rejected.Add(filetree.OnePath(rel))
		return nil
	case errors.Is(err, errStaleRef):
		f.passed[name] = seen.snapshot
		f.refs.Add(filetree.OnePath(rel))
		return nil
	case errors.Is(err, errStaleJournal):
		f.passed[name] = seen.snapshot
		f.journals.Add(filetree.OnePath(rel))
		return nil
	case errors.Is(err, filetree.ErrCannotStore) && !seen.Entry.IsRegular() && !seen.Entry.IsDir():
		f.passed[name] = seen.snapshot
		f.lost.Add(filetree.Losses{Omitted: filetree.OnePath(name)})
		return nil
	case errors.Is(err, filetree.ErrCannotStore) && f.spelling.substitute(rel):
		return f.visit(ctx, h, name, seen)
	case errors.Is(err, filetree.ErrCannotStore):
		f.passed[name] = seen.snapshot
		f.failures = append(f.failures, shell.EscapePath(rel)+": "+filetree.ErrCannotStore.Error()+".")
		return nil
	case isAboutOneEntry(err):
		f.passed[name] = seen.snapshot
		failure := problem.AsError(err)
		f.failures = append(f.failures, failure.Msg.String())
		if failure.Code == problem.CodeFileExists && len(f.hints) < maxNamedPaths {
			f.hints = append(f.hints, failure.Hints...)
		}
		f.hasDamage = f.hasDamage || failure.Code == problem.CodeFileUnreadable || failure.Code == problem.CodeSnapshotDamaged
		return nil
	case err != nil:
		return entry.explain(err)
	}
	if base := path.Base(stored); base != path.Base(rel) {
		f.lost.Add(filetree.Losses{Renamed: filetree.OnePath(path.Join(path.Dir(name), base))})
	}
	f.noteRestored(name, stored, seen.snapshot, h.missedAt(ctx, seen.Entry.Path, seen.snapshot))
	return nil
}

// isAboutOneEntry reports whether other entries may still be restored after err.
func isAboutOneEntry(err error) bool {
	e, ok := errors.AsType[*problem.Error](err)
	return ok && slices.Contains([]string{
		problem.CodeFileUnreadable, problem.CodeSnapshotDamaged, problem.CodePartMissing, problem.CodeFileNotFound,
		problem.CodeSnapshotNotFound, problem.CodeFileExists,
	}, e.Code)
}

func (f *refilling) noteRestored(name, rel string, seen *snapshot, gone time.Time) {
	if f.req.DryRun {
		f.passed[name] = seen
	}
	if slices.ContainsFunc(nesting.Parents(name), func(dir string) bool { return f.counted[dir] }) {
		return // the directory stands for it, as in a dry run
	}
	f.counted[name] = true
	if f.req.At == "" { // otherwise later snapshots may have it too
		f.deletions.add(shell.EscapePath(rel), seen, gone)
	}
	f.status.MissingPaths++
	if len(f.status.Missing) < maxNamedPaths {
		f.status.Missing = append(f.status.Missing, shell.EscapePath(rel))
	}
}

// selectEntry chooses a file or tree in the snapshot in which it was seen or, if no time was given, in the
// newest intact one.
func (f *refilling) selectEntry(ctx context.Context, name string, seen *snapshot) (tree, error) {
	places := f.browser.placesOf(f.history.share, name, !f.history.share.isReplica())
	h := newHistory(f.history.library, places[0].share, places[0].path)
	h.span(ctx, places)
	at := ""
	if f.req.At != "" {
		at = seen.name
	}
	return h.selectTree(ctx, at, f.accept)
}

func (f *refilling) restoreEntry(ctx context.Context, name string, seen sighting, dest destination) error {
	t, err := f.selectEntry(ctx, name, seen.snapshot)
	if err != nil {
		return err
	}
	if f.passesOver(t.history, t.root.snapshot) {
		return errRejected
	}
	if err := f.checkGitRef(ctx, name, t); err != nil {
		return err
	}
	if err := f.checkJournalsOf(ctx, name, t, dest); err != nil {
		return err
	}
	switch isStale, err := f.isStaleJournal(ctx, name, t); {
	case err != nil:
		return err
	case isStale:
		return errStaleJournal
	case f.req.DryRun:
		return nil
	}
	if err := f.save(); err != nil {
		return err
	}
	one := restoring{
		tree: t, browser: f.browser, accept: f.accept, dest: dest, stubs: map[string]bool{}, finished: f.finished,
		reported: f.reported, room: f.room,
	}
	one.send = func(progress fileapi.FileRestore) error {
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

func (f *refilling) warnLeftOut(paths filetree.Paths, noun, reason string) {
	if paths.Count > 0 {
		f.warn(phrase.Sprintf("left out %s %s: %s", quantity.Count(paths.Count, noun), reason, examples(paths)))
	}
}

// finish reports the totals, and returns an error if something could not be restored.
func (f *refilling) finish() error {
	f.warnLeftOut(f.rejected, "path", "that a rollback rejected")
	f.warnLeftOut(f.journals, "journal file", "whose database has changed since")
	f.warnLeftOut(f.refs, "git reference", "whose packed-refs has changed since")
	f.status.Deletions = f.deletions
	if err := f.report(filetree.Totals{}); err != nil {
		return err
	}
	if len(f.failures) == 0 {
		return nil
	}
	e := problem.Errorf(problem.CodeRestoreIncomplete, "%d of %s in %s cannot be restored.", len(f.failures),
		quantity.Count(f.status.MissingPaths+int64(len(f.failures)), "missing path"), f.dest.name)
	for _, failure := range f.failures[:min(len(f.failures), maxNamedPaths)] {
		e = e.Fact("%s", failure)
	}
	if f.hasDamage {
		e = e.Fact("%s restores the readable files of a damaged folder", phrase.Option("--skip-damaged", "skipping damaged files"))
	}
	for _, fix := range f.hints {
		e = e.Hint(fix)
	}
	return e
}
