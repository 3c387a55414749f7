package browse

import (
	"context"
	"errors"
	"path"
	"slices"
	"syscall"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/fileapi"
	"btrmesh/files/receipt"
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

// refilling restores the missing entries of a directory that exists. Each file appears at once and replaces nothing,
// so repeating an interrupted restore completes it. It writes them in batches, unless an entry needs its own history.
type refilling struct {
	*restoring // of the directory itself, which is never run
	req        fileapi.RestoreFile
	spelling   *spelling // of the destination
	boundaries []string  // see boundariesOf

	continued []receipt.Entry // see beginReceipt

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

	selected   filetree.Scope  // see selectPaths
	unrestored map[string]bool // the paths in req.Only of which nothing has returned

	pending pending
	created map[string]bool  // the directories that batches have added
	waiting map[string]found // the missing directories among split, which come with their first entry
}

// restoreMissing restores the entries of the chosen snapshot that the destination lacks or, if no time was
// given, those of all snapshots that no rollback has rejected.
func (r *restoring) restoreMissing(ctx context.Context, req fileapi.RestoreFile, continued []receipt.Entry) (err error) {
	defer func() { err = r.finishFlags(err) }()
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
	f.created = map[string]bool{}
	f.waiting = map[string]found{}
	f.pending = newPending()
	f.continued = continued
	f.selectPaths()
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
	f.boundaries = r.boundariesOf(parts)
	parts = seq.Filter(parts, func(p *part) bool { return f.selected.Touches(p.Path) })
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
		if err := f.flush(ctx); err != nil {
			return err
		}
	}
	for _, p := range seq.Filter(deleted, h.hasDirectoryFor) {
		f.warn(h.becameDirectory(p))
	}
	if req.At == "" && len(req.Only) == 0 {
		h.needSince(r.status.SinceAt)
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
	if to := f.noteMovedPart(p); to != "" && f.req.SkipsMoved() {
		return f.visitMovedPart(ctx, p, to, own)
	}
	roots := p.history.stat(ctx, StatQuery{Path: "."}, copiesOf(own[0]))
	if len(roots) == 0 {
		f.failures = append(f.failures, "no copy of the nested subvolume "+shell.EscapePath(p.Path)+" can be read.")
		return nil
	}
	if err := f.refillParentsOf(ctx, p); err != nil {
		return err
	}
	if err := f.visit(ctx, found{sighting: roots[0], history: p.history, name: p.Path}); err != nil {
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
	scope := everything()
	if f.writesIntoLive(h, at) {
		live := &snapshot{}
		scope = h.scopeOf(ctx, Missing, live, snapshots...)
		if err := f.noteMoves(ctx, h, at, snapshots, scope); err != nil {
			return err
		}
	}
	walk := f.newWalk(h, at, snapshots)
	for c := h.cursorIn(scope, filetree.Range{Dir: h.path, Recursive: true}, snapshots...); ; c.advance() {
		next, err := c.peek(ctx)
		if next == nil {
			return err
		}
		if err := f.visit(ctx, found{*next, h, path.Join(at, next.Entry.Path), walk}); err != nil {
			return err
		}
	}
}

// writesIntoLive reports whether the entries of h, whose share is at a path in the outer one, return to that share.
func (f *refilling) writesIntoLive(h *history, at string) bool {
	outer := f.history
	return outer.isOriginalPlace(f.dest) && h.share.Dir == path.Join(outer.share.Dir, at)
}

// found is the newest sighting of a path that the destination may lack.
type found struct {
	sighting
	history *history
	name    string // in the outer share
	walk    *walk  // nil if it must be restored by itself
}

// visit restores a path of the share if it is missing.
func (f *refilling) visit(ctx context.Context, e found) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if time.Since(f.reported) >= progressInterval {
		if err := f.report(filetree.Totals{}); err != nil {
			return err
		}
	}
	rel := f.relative(e.name)
	if slices.Contains(f.browser.Pools, shell.UnescapePath(f.dest.name)) && nesting.Contains(btrfs.DirName, rel) {
		return nil // no snapshot of a pool's top has it, unless its holder lies
	}
	if _, isPending := f.pending.byName[e.name]; isPending || !f.selected.Touches(e.name) {
		return nil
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
	case !f.isWanted(ctx, e, dest):
		return nil
	case f.split[e.name] && e.Entry.IsDir():
		f.waiting[e.name] = e
		return nil
	case f.fitsBatch(e, dest):
		return f.plan(ctx, e, dest)
	case len(f.pending.plan) > 0: // it may need them, and may change the destination
		if err := f.flush(ctx); err != nil {
			return err
		}
		return f.visit(ctx, e)
	}
	return f.refill(ctx, e, dest)
}

// relative returns the place in the destination for a path of the share.
func (f *refilling) relative(name string) string {
	rel, _ := filetree.Rel(f.history.path, name)
	return rel
}

// isWanted reports whether an entry is missing, and is not left out.
func (f *refilling) isWanted(ctx context.Context, e found, dest *filetree.Destination) bool {
	dir := path.Dir(e.name)
	parent, isPending := f.pending.byName[dir]
	hasParent := dest.MissingParents == 0 || parent.isDir || (f.split[dir] && !isPending)
	switch {
	case dest.Exists && e.Entry.IsDir() && !dest.IsDir:
		f.warn(phrase.Sprintf("%s is no longer a directory, so its former contents were not restored", shell.EscapePath(f.relative(e.name))))
	case dest.Exists, f.passed[e.name] != nil, f.skipsAsMoved(e.name):
	case !hasParent: // that stands for its contents
	case !e.Entry.IsDir() && !f.selected.Contains(e.name): // it was a directory when it had the selected paths
	case e.history.wasGoneBefore(ctx, e.sighting, f.status.SinceAt):
	case f.split[e.name] && e.Entry.IsDir():
		return true
	case f.passesOver(e.history, e.snapshot):
		f.passed[e.name] = e.snapshot
		f.rejected.Add(filetree.OnePath(f.relative(e.name)))
	case dest.OtherMount && !f.browser.Root:
		f.warn("paths in other mounts were not restored; only root may write there")
	default:
		return true
	}
	return false
}

// noteFound adds a restored entry to the result.
func (f *refilling) noteFound(ctx context.Context, e found) {
	f.noteSelected(e)
	f.noteRestored(e.name, f.spelling.stored(f.relative(e.name)), e.snapshot, e.history.missedAt(ctx, e.Entry.Path, e.snapshot))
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

func (f *refilling) warnLeftOut(paths filetree.Paths, noun, reason string) {
	if paths.Count > 0 {
		f.warn(phrase.Sprintf("left out %s %s: %s", quantity.Count(paths.Count, noun), reason, examples(paths)))
	}
}

// finish reports the totals, and returns an error if something could not be restored.
func (f *refilling) finish() error {
	f.warnLeftOut(f.rejected, "path", "that a rollback or failback set aside")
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
