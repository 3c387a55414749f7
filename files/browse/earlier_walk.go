package browse

import (
	"context"
	"path"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
)

// addEarlierEntries adds the entries that one subvolume of t has lost. p is nil for the outer share.
func (t *tree) addEarlierEntries(ctx context.Context, p *part, last selection, q earlierQuery) error {
	h, precursors := last.history, last.precursors(q.since)
	w := earlierWalk{
		tree: t, earlierQuery: q, part: p, last: last, snapshots: append([]*snapshot{last.root.snapshot}, precursors...),
		origins: origins{}, links: newLinkFinder(h), planned: map[string]*snapshot{}, waiting: map[string]sighting{},
	}
	if err := w.leaveOutMoved(ctx); err != nil {
		return err
	}
	var scope filetree.Scope
	switch {
	case w.plansLast:
		scope = everything()
	case len(precursors) > 0:
		scope = h.scopeOf(ctx, Missing, last.root.snapshot, precursors...)
	}
	return w.each(ctx, scope, func(seen sighting) error { return w.visit(ctx, seen) })
}

// earlierWalk visits the newest sighting of each path in a subvolume, in walk order.
type earlierWalk struct {
	*tree
	earlierQuery
	part      *part
	last      selection
	snapshots []*snapshot // newest first
	plansLast bool        // the entries of the last snapshot are in the plan too, instead of being read as one tree

	origins origins
	links   *linkFinder
	closed  string               // nothing below this path is restored
	planned map[string]*snapshot // the directories in the plan
	waiting map[string]sighting  // the directories that come with their first entry

	moved, split map[string]bool // see findMoves; nil until they are needed
	journals     map[string]bool // see survey; likewise
}

func (w *earlierWalk) each(ctx context.Context, scope filetree.Scope, visit func(sighting) error) error {
	h := w.last.history
	for c := h.cursorIn(scope, filetree.Range{Dir: h.path, Recursive: true}, w.snapshots...); ; c.advance() {
		next, err := c.peek(ctx)
		if next == nil {
			return err
		}
		if err := visit(*next); err != nil {
			return err
		}
	}
}

// leaveOutMoved makes the walk plan the last snapshot too, if some of its entries have only moved.
func (w *earlierWalk) leaveOutMoved(ctx context.Context) error {
	needsStubs := slices.ContainsFunc(w.parts, func(p *part) bool { return p.Tentative })
	if !w.skipsMoved || needsStubs {
		return nil
	}
	moved, err := w.findMoves(ctx)
	if err != nil {
		return err
	}
	w.earlier.moved = seq.Filter(moved, func(s sighting) bool { return s.snapshot == w.last.root.snapshot })
	w.plansLast = len(w.earlier.moved) > 0
	if w.plansLast {
		w.earlier.skipped = SkippedGaps(w.last.unreadable())
		w.selection.each = []string{w.history.path}
	}
	return nil
}

func (w *earlierWalk) visit(ctx context.Context, seen sighting) error {
	name := seen.Entry.Path
	if w.closed != "" && nesting.Contains(w.closed, name) {
		return nil
	}
	w.closed = name
	isRestored := true
	if seen.snapshot != w.last.root.snapshot || w.plansLast {
		var err error
		if isRestored, err = w.consider(ctx, seen); err != nil {
			return err
		}
	}
	if isRestored && seen.Entry.IsDir() {
		w.closed = ""
	}
	return nil
}

// consider adds an entry to the plan, unless it is left out.
func (w *earlierWalk) consider(ctx context.Context, seen sighting) (isRestored bool, _ error) {
	if err := w.survey(ctx); err != nil {
		return false, err
	}
	name := seen.Entry.Path
	content := w.last.history.selectSeen(seen, w.last.at)
	hasItsCompanions := seen.snapshot == w.last.root.snapshot || seen.snapshot == w.planned[path.Dir(name)]
	switch {
	case w.moved[name], w.isInOtherPart(name), w.last.history.wasGoneBefore(ctx, seen, w.since):
	case !seen.Entry.IsDir() && content.isDamaged():
		w.fail(name, "has no intact copy")
	case !hasItsCompanions && (w.isStaleRef(ctx, content) || w.isStaleJournal(ctx, content)):
	case !hasItsCompanions && w.hasLaterJournal(ctx, content):
		w.fail(name, "was left out, because its newer journal would corrupt it")
	case seen.Entry.IsDir() && w.split[name] && !w.leadsToPart(name):
		w.waiting[name] = seen
		return true, nil
	default:
		w.add(ctx, seen)
		return true, nil
	}
	return false, nil
}

// add appends an entry, after the directories that have waited for it.
func (w *earlierWalk) add(ctx context.Context, seen sighting) {
	dir := path.Dir(seen.Entry.Path)
	if parent, isWaiting := w.waiting[dir]; isWaiting {
		delete(w.waiting, dir)
		w.add(ctx, parent)
	}
	e := w.origins.additionOf(w.last.history, w.last.at, w.last.history.path, seen)
	e.link = w.links.find(ctx, seen)
	w.earlier.entries[w.part] = append(w.earlier.entries[w.part], e)
	if seen.Entry.IsDir() {
		w.planned[e.path] = seen.snapshot
	}
	if seen.snapshot != w.last.root.snapshot {
		w.earlier.count++
	}
}

func (w *earlierWalk) fail(name, reason string) {
	w.earlier.failures = append(w.earlier.failures, shell.EscapePath(path.Join(w.last.at, name))+" "+reason)
}

// survey finds the moves, the journals in any snapshot, and the files of the last snapshot that had further names.
func (w *earlierWalk) survey(ctx context.Context) error {
	if w.journals != nil {
		return nil
	}
	w.journals = map[string]bool{}
	if w.moved == nil {
		if _, err := w.findMoves(ctx); err != nil {
			return err
		}
	}
	return w.each(ctx, everything(), func(seen sighting) error {
		if _, isJournal := databaseOf(seen.Entry.Path); isJournal {
			w.journals[seen.Entry.Path] = true
		}
		if seen.snapshot == w.last.root.snapshot && !seen.Entry.IsDir() && !w.plansLast {
			w.links.remember(seen)
		}
		return nil
	})
}

// findMoves returns the missing entries that have only moved. It sets moved to their paths, and split to the directories
// above them.
func (w *earlierWalk) findMoves(ctx context.Context) ([]sighting, error) {
	h := w.last.history
	q := deletedQuery{Dir: h.path, Recursive: true, limit: maxMovedPaths, findsMoves: true}
	missing, err := h.deleted(ctx, w.snapshots, q)
	if err != nil {
		return nil, err
	}
	w.moved = map[string]bool{}
	w.split = map[string]bool{}
	moved := seq.Filter(missing, func(s sighting) bool { return s.movedTo != "" })
	for _, s := range moved {
		w.moved[s.Entry.Path] = true
		for _, dir := range nesting.Parents(s.Entry.Path) {
			w.split[dir] = true
		}
	}
	return moved, nil
}

// leadsToPart reports whether a nested subvolume returns below a directory.
func (w *earlierWalk) leadsToPart(dir string) bool {
	return slices.ContainsFunc(w.parts, func(p *part) bool { return nesting.Contains(path.Join(w.last.at, dir), p.Path) })
}

// isInOtherPart reports whether a nested subvolume has taken the place of a path.
func (w *earlierWalk) isInOtherPart(name string) bool {
	return slices.ContainsFunc(w.parts, func(p *part) bool { return p != w.part && p.Path == path.Join(w.last.at, name) })
}

// isStaleRef is like refilling.checkGitRef.
func (w *earlierWalk) isStaleRef(ctx context.Context, s selection) bool {
	packed, isRef := packedRefsOf(s.history.path)
	return isRef && w.hasChangedSince(ctx, packed, s)
}

// isStaleJournal is like that of refilling.
func (w *earlierWalk) isStaleJournal(ctx context.Context, s selection) bool {
	database, isJournal := databaseOf(s.history.path)
	return isJournal && s.root.Entry.IsRegular() && w.hasChangedSince(ctx, database, s)
}

// hasLaterJournal reports whether the file s would become the database of a journal other than the one in its snapshot.
func (w *earlierWalk) hasLaterJournal(ctx context.Context, s selection) bool {
	return s.root.Entry.IsRegular() && slices.ContainsFunc(journalSuffixes, func(suffix string) bool {
		journal := s.history.path + suffix
		return suffix != indexSuffix && w.journals[journal] && w.hasChangedSince(ctx, journal, s)
	})
}

// hasChangedSince reports whether a later snapshot than that of s has another version of a file.
func (w *earlierWalk) hasChangedSince(ctx context.Context, name string, s selection) bool {
	isNotOlder := func(at *holder, other *snapshot) bool {
		return at.has(other) && other.age <= s.root.snapshot.age && slices.Contains(w.snapshots, other)
	}
	found := w.last.history.stat(ctx, StatQuery{Path: name}, isNotOlder)
	if len(found) == 0 {
		return false
	}
	newest, then := found[0], found[len(found)-1]
	return then.snapshot != s.root.snapshot || lookOf(then.Match) != lookOf(newest.Match)
}
