package browse

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"time"

	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// refill restores a missing file or tree by itself, and records the outcome.
func (f *refilling) refill(ctx context.Context, e found, dest *filetree.Destination) error {
	name, seen, rel := e.name, e.sighting, f.relative(e.name)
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
		return f.visit(ctx, e)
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
	f.noteFound(ctx, e)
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

// selectEntry chooses a file or tree in the snapshot in which it was seen or, if no time was given, in the
// newest intact one.
func (f *refilling) selectEntry(ctx context.Context, name string, seen *snapshot) (tree, error) {
	h := f.history.historyOf(ctx, name)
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
	one := f.begin(t, dest)
	if err := one.run(ctx); err != nil {
		return err
	}
	f.skipped.Add(one.skipped)
	f.end(one)
	return nil
}

// begin returns a restore that is a step of f.
func (f *refilling) begin(t tree, dest destination) *restoring {
	one := &restoring{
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
	return one
}

// end adds the totals and warnings of a step to f.
func (f *refilling) end(one *restoring) {
	f.finished = one.finished
	f.lost.Add(one.lost)
	for _, warning := range slices.Concat(one.warnings, one.status.Warnings) {
		f.warn(warning)
	}
}
