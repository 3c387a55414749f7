package browse

import (
	"context"
	"errors"
	"math"
	"path"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/shell"
)

// pending is the batch that a restore of missing entries is planning.
type pending struct {
	plan    plan
	found   []found // for each entry of the plan; zero for a directory that has waited for its contents
	bytes   int64
	byName  map[string]pendingEntry
	origins origins
}

type pendingEntry struct {
	snapshot *snapshot
	isDir    bool
}

func newPending() pending { return pending{byName: map[string]pendingEntry{}, origins: origins{}} }

// walk is a visit of some snapshots of one subvolume.
type walk struct {
	at    string // its place in the outer share
	links *linkFinder
	// unseen is the age of the newest snapshot that may supply an entry but is not visited. An older sighting may be outdated.
	unseen int
}

func (f *refilling) newWalk(h *history, at string, snapshots []*snapshot) *walk {
	w := &walk{at: at, links: newLinkFinder(h), unseen: math.MaxInt}
	for _, e := range f.continued {
		rel, isInside := filetree.Rel(f.dest.name, e.Path)
		name, isInSubvolume := filetree.Rel(at, path.Join(f.history.path, shell.UnescapePath(rel)))
		if isInside && isInSubvolume && !e.IsDir {
			w.links.addRestored(name, e.Created)
		}
	}
	isVisited := map[*snapshot]bool{}
	for _, s := range snapshots {
		isVisited[s] = true
	}
	i := slices.IndexFunc(h.snapshots, func(s *snapshot) bool { return !isVisited[s] && !s.isUnfinished() && !h.isRejected(s) })
	if i >= 0 && f.req.At == "" {
		w.unseen = h.snapshots[i].age
	}
	return w
}

// boundariesOf returns the paths in the share at which a nested subvolume is, or once was.
func (r *restoring) boundariesOf(parts []*part) (paths []string) {
	for _, p := range parts {
		paths = append(paths, p.Path)
	}
	top := r.history.share.Dir
	for _, s := range r.browser.Shares {
		if rel, isInside := filetree.Rel(top, s.Dir); isInside && rel != "." && top != "" {
			paths = append(paths, rel)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// fitsBatch reports whether a missing entry can be read from the snapshot in which it was seen, with no further check.
func (f *refilling) fitsBatch(e found, dest *filetree.Destination) bool {
	if e.walk == nil {
		return false
	}
	if _, lacksSubvolume := f.waiting[e.walk.at]; lacksSubvolume {
		return false
	}
	rel := f.relative(e.name)
	isResumable := e.holder.Remote && e.Entry.Size >= filetree.MinKeptSize
	isRenamed := f.spelling.stored(rel) != rel
	isSpecial := !e.Entry.IsRegular() && !e.Entry.IsDir()
	mayBeRefused := isSpecial && !f.spelling.isExact && dest.MissingParents == 0 // it must then not count as restored
	return !isResumable && !isRenamed && !mayBeRefused && f.isRightVersion(e) && f.fitsCompanions(e, dest)
}

// isRightVersion reports whether the history of the entry's own path would choose the same snapshot, and warn of nothing.
func (f *refilling) isRightVersion(e found) bool {
	crossesSubvolumes := slices.ContainsFunc(f.boundaries, func(boundary string) bool {
		isFurtherIn := !nesting.Contains(boundary, e.walk.at)
		return isFurtherIn && (nesting.Contains(boundary, e.name) || nesting.Contains(e.name, boundary))
	})
	if crossesSubvolumes || e.snapshot.age > e.walk.unseen {
		return false
	}
	return e.history.selectSeen(e.sighting, e.walk.at).isChosenFor(f.req.At)
}

// isChosenFor is the part of isRightVersion that concerns only the newest sighting of a path, and a user's text.
func (s selection) isChosenFor(text string) bool {
	h, seen := s.history, s.root
	if text == "" && (h.followsAttack(seen.snapshot) || h.isRejected(seen.snapshot)) {
		return false
	}
	if text == "" && h.isSaved(seen.snapshot) && h.isLive() { // see newestUnsaved
		return false
	}
	mayLackFiles := seen.Entry.IsDir() && (!seen.filter().IsZero() || !s.unreadable().IsEmpty())
	return !mayLackFiles && !s.isDamaged() && !h.mayBeUnreadable()
}

// fitsCompanions reports whether each file with which an entry must agree is absent, or comes from the same snapshot.
func (f *refilling) fitsCompanions(e found, dest *filetree.Destination) bool {
	if packed, isRef := packedRefsOf(e.name); isRef {
		return f.pending.byName[packed].snapshot == e.snapshot || f.pending.byName[path.Dir(packed)].snapshot == e.snapshot
	}
	if !e.Entry.IsRegular() {
		return true
	}
	if database, isJournal := databaseOf(e.name); isJournal && f.pending.byName[database].snapshot != e.snapshot {
		return false
	}
	return !slices.ContainsFunc(journalSuffixes, func(suffix string) bool { return dest.HasSibling(path.Base(e.name) + suffix) })
}

// plan adds a missing entry to the batch, and writes that once it is full.
func (f *refilling) plan(ctx context.Context, e found, dest *filetree.Destination) error {
	if f.req.DryRun {
		f.noteFound(ctx, e)
		return nil
	}
	root, isInside := filetree.Rel(e.walk.at, path.Join(f.history.path, dest.Host))
	if !isInside {
		root = e.history.path
	}
	if dest.MissingParents > 0 {
		f.planWaiting(path.Dir(e.name), e.walk, root)
	}
	a := f.pending.origins.additionOf(e.history, e.walk.at, root, e.sighting)
	a.link = e.walk.links.find(ctx, e.sighting)
	f.pending.add(a, e)
	if isFull(len(f.pending.plan), f.pending.bytes) {
		return f.flush(ctx)
	}
	return nil
}

// planWaiting adds a directory that has waited for an entry, after those above it.
func (f *refilling) planWaiting(name string, from *walk, root string) {
	dir, isWaiting := f.waiting[name]
	if !isWaiting || dir.walk != from {
		return
	}
	delete(f.waiting, name)
	f.planWaiting(path.Dir(name), from, root)
	f.pending.add(f.pending.origins.additionOf(dir.history, from.at, root, dir.sighting), found{sighting: dir.sighting})
}

func (p *pending) add(a addition, e found) {
	p.plan = append(p.plan, a)
	p.found = append(p.found, e)
	p.bytes += a.size
	p.byName[a.name()] = pendingEntry{a.snapshot, e.Entry.IsDir()}
}

// flush writes the batch. An entry that it could not write is then restored by itself, which tries its other versions or
// tells the reason.
func (f *refilling) flush(ctx context.Context) error {
	batch := f.pending
	if len(batch.plan) == 0 {
		return nil
	}
	f.pending = newPending()
	for name, e := range batch.byName {
		if e.isDir {
			f.created[name] = true
		}
	}
	isOmitted, err := f.writeBatch(ctx, batch.plan)
	if err != nil {
		return err
	}
	for i, e := range batch.found {
		switch {
		case e.history == nil:
		case !isOmitted[e.name]:
			f.noteFound(ctx, e)
		default:
			if batch.plan[i].link != nil {
				f.lost.HardLinks++
			}
			e.walk = nil
			if err := f.visit(ctx, e); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeBatch returns the paths of the share that it has left out.
func (f *refilling) writeBatch(ctx context.Context, batch plan) (isOmitted map[string]bool, err error) {
	a := newAdding(batch, f.dest.Destination, f.history.path, func(dir string) bool { return f.created[dir] })
	defer func() { err = errors.Join(err, a.Close()) }()
	a.Record = f.browser.recorderAt(f.dest.name)
	one := f.begin(tree{}, f.dest)
	one.accept.damage = true
	isOmitted = map[string]bool{}
	for _, s := range batch.streams() {
		err := a.stage(ctx, one, s, nil)
		if err != nil && !isAboutOneEntry(err) {
			return nil, err
		}
		for _, e := range s.entries {
			isOmitted[e.name()] = err != nil
		}
	}
	for _, name := range one.skipped.Files {
		isOmitted[shell.UnescapePath(name)] = true
	}
	f.end(one)
	for _, rel := range a.Substituted() {
		f.spelling.substitute(rel)
	}
	omitted, err := a.commit(f.restoring)
	for _, e := range omitted {
		isOmitted[e.name()] = true
	}
	return isOmitted, err
}
