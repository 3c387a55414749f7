package browse

import (
	"context"
	"path"
	"slices"
	"time"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
)

// The last snapshot that has a deleted folder may have caught it half deleted, or empty. A request without a time therefore
// also takes each entry that only earlier snapshots have, as the restore of missing files does, unless it has only moved.

// earlier is the part of a deleted folder that its last snapshot lacks.
type earlier struct {
	entries  map[*part][]piece // in walk order; those of the outer share are under nil
	count    int64             // of the paths, including the contents of directories
	failures []string          // sentences about the paths that cannot be restored
	isSought bool              // the folder was deleted, and no time was given
}

// piece is a file or tree that is added to a restored one.
type piece struct {
	selection
	isBare bool // it is a directory whose contents are pieces of their own
}

// name returns the path of e in the outer share.
func (e piece) name() string { return path.Join(e.at, e.history.path) }

// isDeleted reports whether t is a folder or nested subvolume that its share no longer has.
func (t tree) isDeleted(ctx context.Context) bool {
	h := t.history
	switch {
	case !t.root.Entry.IsDir():
		return false
	case h.share.Dir != "":
		return !h.isLive()
	case h.isPartDeleted(t.root.snapshot):
		return true
	}
	newest := h.finishedSnapshots()[0]
	isAbsent := len(h.stat(ctx, StatQuery{Path: h.path}, copiesOf(newest))) == 0
	return isAbsent && newest.wasRead() && h.provesAbsence(ctx, newest, t.root.snapshot, h.path)
}

// isPartDeleted reports whether the share of h, which is not live, was a part of one that has continued without it.
func (h *history) isPartDeleted(last *snapshot) bool {
	i := slices.IndexFunc(h.included, func(in inclusion) bool { return len(in.shelf.share.Path) < len(h.share.Path) })
	if i < 0 {
		return false
	}
	outer := h.included[i].shelf
	if outer.share.Dir != "" || len(outer.merged) == 0 {
		return outer.share.Dir != ""
	}
	newest := outer.merged[len(outer.merged)-1].Provenance
	_, isListed := newest.PartFor(last.record.Share)
	return newest.ListsParts && !isListed
}

// withEarlier completes t if it is a deleted folder. It leaves out the entries that were gone before since, which may be zero.
func (t tree) withEarlier(ctx context.Context, since time.Time) (tree, error) {
	if !t.isDeleted(ctx) {
		return t, nil
	}
	t.earlier = earlier{entries: map[*part][]piece{}, isSought: true}
	t.addEarlierParts(ctx, since)
	if err := t.addEarlierEntries(ctx, nil, t.selection, since); err != nil {
		return tree{}, err
	}
	for _, p := range t.parts {
		if content, isFound := t.contents[p]; isFound {
			if err := t.addEarlierEntries(ctx, p, content, since); err != nil {
				return tree{}, err
			}
		}
	}
	t.history.needAll()
	return t, nil
}

// precursors returns the accepted snapshots before that of s which were still current at a time, newest first.
func (s selection) precursors(since time.Time) []*snapshot {
	h := s.history
	return seq.Filter(h.currentSince(since, h.finishedSnapshots()), func(other *snapshot) bool {
		return other.age > s.root.snapshot.age && !h.isRejected(other)
	})
}

// addEarlierParts adds the nested subvolumes that were deleted before their folder.
func (t *tree) addEarlierParts(ctx context.Context, since time.Time) {
	h := t.history
	precursors := t.precursors(since)
	former := seq.Filter(h.parts(precursors, true, nesting.Options{AcceptDamage: true}), func(p *part) bool { return len(p.own) > 0 })
	slices.SortStableFunc(former, func(a, b *part) int { return a.ages[a.own[0]] - b.ages[b.own[0]] })
	for _, p := range former {
		isKnown := slices.ContainsFunc(t.parts, func(other *part) bool { return other.Path == p.Path || other.Share == p.Share })
		hasMoved := p.history.share.Dir != ""
		if isKnown || hasMoved || p.Tentative || t.isReplaced(ctx, p) {
			continue
		}
		last := p.own[0]
		if accepted := seq.Filter(p.history.unrejected(), func(s *snapshot) bool { return !s.isUnfinished() }); len(accepted) > 0 {
			last = accepted[0]
		}
		content, isReadable := p.history.selectIn(ctx, last, ".", p.Path)
		if !isReadable || content.isDamaged() {
			t.earlier.failures = append(t.earlier.failures, "the nested subvolume "+shell.EscapePath(p.Path)+" has no intact copy")
			continue
		}
		p.isEarlier = true
		t.parts = append(t.parts, p)
		t.contents[p] = content
		t.earlier.count++
	}
	slices.SortStableFunc(t.parts, func(a, b *part) int { return filetree.Compare(a.Path, b.Path) })
}

// isReplaced reports whether a later snapshot has an ordinary entry in the place of a part, or a file in that of its directory.
func (t *tree) isReplaced(ctx context.Context, p *part) bool {
	isLater := func(at *holder, s *snapshot) bool { return at.has(s) && s.age < p.ages[p.own[0]] }
	for name := p.Path; name != t.history.path; name = path.Dir(name) {
		found := t.history.stat(ctx, StatQuery{Path: name}, isLater)
		if len(found) > 0 && (name == p.Path || !found[0].Entry.IsDir()) {
			return true
		}
	}
	return false
}

// selectIn selects a path in one snapshot of h. at is the place of h's share in the outer one.
func (h *history) selectIn(ctx context.Context, s *snapshot, name, at string) (_ selection, isReadable bool) {
	sub := *h
	sub.path = name
	found := sub.stat(ctx, StatQuery{Path: name, Xattrs: true}, copiesOf(s))
	if len(found) == 0 {
		return selection{}, false
	}
	return selection{history: &sub, at: at, root: found[0], sources: sourcesOf(found[0], found)}, true
}

// addEarlierEntries adds the entries that one subvolume of t has lost. p is nil for the outer share.
func (t *tree) addEarlierEntries(ctx context.Context, p *part, last selection, since time.Time) error {
	h, precursors := last.history, last.precursors(since)
	if len(precursors) == 0 {
		return nil
	}
	w := earlierWalk{
		tree: t, part: p, last: last, since: since, snapshots: append([]*snapshot{last.root.snapshot}, precursors...),
		covered: map[string]*snapshot{}, bare: map[string]piece{},
	}
	scope := h.scopeOf(ctx, Missing, last.root.snapshot, precursors...)
	for c := h.cursorIn(scope, filetree.Range{Dir: h.path, Recursive: true}, w.snapshots...); ; c.advance() {
		next, err := c.peek(ctx)
		if next == nil {
			return err
		}
		if err := w.visit(ctx, *next); err != nil {
			return err
		}
	}
}

// earlierWalk visits the newest sighting of each path in a subvolume, in walk order.
type earlierWalk struct {
	*tree
	part      *part
	last      selection
	since     time.Time
	snapshots []*snapshot // newest first

	closed  string               // nothing below this path is restored
	covered map[string]*snapshot // the directories that come with their contents in that snapshot
	bare    map[string]piece     // the directories that come with their first entry

	moved, split map[string]bool // see findMoves; nil until an entry is missing
}

func (w *earlierWalk) visit(ctx context.Context, seen sighting) error {
	name := seen.Entry.Path
	if w.closed != "" && nesting.Contains(w.closed, name) {
		return nil
	}
	w.closed = name // a directory that is restored opens again
	isCovered := w.covered[path.Dir(name)] == seen.snapshot
	if seen.snapshot == w.last.root.snapshot || isCovered {
		w.open(seen)
		if isCovered && seen.snapshot != w.last.root.snapshot {
			w.earlier.count++
		}
		return nil
	}
	if err := w.findMoves(ctx); err != nil {
		return err
	}
	if w.moved[name] || w.isInOtherPart(name) || w.last.history.wasGoneBefore(ctx, seen, w.since) {
		return nil
	}
	content, isReadable := w.last.history.selectIn(ctx, seen.snapshot, name, w.last.at)
	switch {
	case isReadable && seen.Entry.IsDir() && w.isStaleRef(ctx, content):
		return nil
	case isReadable && seen.Entry.IsDir() && (w.split[name] || content.isDamaged()):
		w.closed = ""
		w.bare[name] = piece{content, true}
		return nil
	case !isReadable || content.isDamaged():
		w.fail(name, "has no intact copy")
		return nil
	case w.isStaleRef(ctx, content), w.isStaleJournal(ctx, content):
		return nil
	case w.hasLaterJournal(ctx, content):
		w.fail(name, "was left out, because its newer journal would corrupt it")
		return nil
	}
	w.add(piece{selection: content})
	w.open(seen)
	return nil
}

// open notes that seen is restored with the contents that it has in its snapshot.
func (w *earlierWalk) open(seen sighting) {
	if !seen.Entry.IsDir() {
		return
	}
	w.closed = ""
	if seen.snapshot != w.last.root.snapshot {
		w.covered[seen.Entry.Path] = seen.snapshot
	}
}

// add appends an entry, after the directories that have waited for it.
func (w *earlierWalk) add(e piece) {
	dir := path.Dir(e.history.path)
	if parent, isWaiting := w.bare[dir]; isWaiting {
		delete(w.bare, dir)
		w.add(parent)
	}
	w.earlier.entries[w.part] = append(w.earlier.entries[w.part], e)
	w.earlier.count++
}

func (w *earlierWalk) fail(name, reason string) {
	w.earlier.failures = append(w.earlier.failures, shell.EscapePath(path.Join(w.last.at, name))+" "+reason)
}

// findMoves sets moved to the missing paths that have only moved, and split to the directories above them.
func (w *earlierWalk) findMoves(ctx context.Context) error {
	if w.moved != nil {
		return nil
	}
	h := w.last.history
	q := deletedQuery{Dir: h.path, Recursive: true, limit: maxMovedPaths, findsMoves: true}
	missing, err := h.deleted(ctx, w.snapshots, q)
	if err != nil {
		return err
	}
	w.moved = map[string]bool{}
	w.split = map[string]bool{}
	for _, s := range seq.Filter(missing, func(s sighting) bool { return s.movedTo != "" }) {
		w.moved[s.Entry.Path] = true
		for _, dir := range nesting.Parents(s.Entry.Path) {
			w.split[dir] = true
		}
	}
	return nil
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
		return suffix != indexSuffix && len(path.Base(journal)) <= maxNameBytes && w.hasChangedSince(ctx, journal, s)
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
