package browse

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/seq"
)

// isPresent reports whether the place of a part is occupied now, or cannot be checked.
func (h *history) isPresent(name string) bool {
	if h.share.Dir == "" {
		return true
	}
	_, err := os.Lstat(path.Join(h.share.Dir, name))
	return !errors.Is(err, fs.ErrNotExist)
}

// deletedQuery selects a page of the paths that the present state lacks.
type deletedQuery struct {
	filetree.Range
	only       filetree.Scope // the paths that may be missing, if those are known
	limit      int
	findsMoves bool // see summarize; it needs Recursive
}

// deleted returns the paths that the snapshots have and the present state lacks. A directory stands for its content. If there
// are more than q.limit, it returns at least that many.
func (h *history) deleted(ctx context.Context, snapshots []*snapshot, q deletedQuery) ([]sighting, error) {
	h, newest := h.withPresent()
	examined, others, err := h.missingFrom(ctx, newest, snapshots, q)
	if err != nil {
		return nil, err
	}
	related := examined
	if isPartial := q.After != "" || len(others) > 0; isPartial && len(examined) > 0 { // a later name may be on another page
		q.After = ""
		q.limit = maxMovedPaths
		related, _, err = h.missingFrom(ctx, newest, snapshots, q)
		if err != nil {
			return nil, err
		}
	}
	destinations, err := h.destinationsOf(ctx, newest, related)
	if err != nil {
		return nil, err
	}
	return append(summarize(examined, destinations), others...), nil
}

// missingFrom returns a page of the paths that newest lacks. Those that can be examined for moves come first, with the contents
// of their directories.
func (h *history) missingFrom(ctx context.Context, newest *snapshot, snapshots []*snapshot, q deletedQuery) (
	examined, others []sighting, _ error,
) {
	scope := everything()
	if len(q.only) > 0 {
		scope = q.only
	} else if q.Recursive {
		scope = h.scopeOf(ctx, Missing, newest, snapshots...)
	}
	past := h.cursorIn(scope, q.Range, snapshots...)
	past.query.Identify = q.findsMoves
	present := h.cursorIn(scope, q.Range, newest)
	var top sighting
	start := 0 // of top in examined
	top.Entry.Path = q.After
	for count := 0; count < q.limit; {
		before, now, err := nextPair(ctx, past, present)
		if err != nil {
			return nil, nil, err
		}
		if before == nil && now == nil {
			break
		}
		if now != nil || !h.provesAbsence(ctx, newest, before.snapshot, before.Entry.Path) {
			continue
		}
		isContent := top.Entry.Path != "" && nesting.Contains(top.Entry.Path, before.Entry.Path)
		if !isContent {
			top = *before
			start = len(examined)
			count++
		}
		hasRoom := q.findsMoves && len(others) == 0 && len(examined) < maxMovedPaths && count < q.limit
		switch {
		case count == 0: // the previous page has ended with its directory
		case hasRoom:
			examined = append(examined, *before)
		case !isContent, len(others) == 0:
			examined = examined[:start]
			others = append(others, top)
		}
	}
	return examined, others, nil
}

// deletedBelow is like deleted for everything below the requested path, including nested subvolumes. isAnyTime means that
// snapshots is the whole history.
func (h *history) deletedBelow(ctx context.Context, snapshots []*snapshot, isAnyTime bool, q deletedQuery) ([]sighting, error) {
	if isAnyTime {
		snapshots = h.unrejected()
	}
	found, err := h.deleted(ctx, snapshots, q)
	if err != nil {
		return nil, err
	}
	var gone []*part
	for _, p := range h.parts(snapshots, true, nesting.Options{AcceptDamage: true}) {
		isLive := p.history != nil && (h.share.Dir == "" || p.history.share.Dir == path.Join(h.share.Dir, p.Path))
		switch {
		case h.isGone(p):
			gone = append(gone, p)
		case isLive:
			inside, err := p.deleted(ctx, isAnyTime, q)
			if err != nil {
				return nil, err
			}
			found = append(found, inside...)
		}
	}
	found, err = h.withParts(ctx, found, gone, SearchQuery{Range: filetree.Range{Dir: h.path, After: q.After}})
	if q.findsMoves {
		h.markMovedParts(found, gone)
	}
	return found, err
}

// markMovedParts sets movedTo in the sightings of those parts that were renamed within the live share.
func (h *history) markMovedParts(found []sighting, parts []*part) {
	for _, p := range parts {
		to := h.newPathOf(p)
		if to == "" || h.isPresent(p.Path) {
			continue
		}
		if i := slices.IndexFunc(found, func(s sighting) bool { return s.Entry.Path == p.Path }); i >= 0 {
			found[i].movedTo = to
		}
	}
}

// isGone reports whether a part was deleted, and no deleted directory above it stands for it.
func (h *history) isGone(p *part) bool { return !h.isPresent(p.Path) && h.isPresent(path.Dir(p.Path)) }

// deleted lists the deleted paths of a part that still exists. They and q are relative to the outer share.
func (p *part) deleted(ctx context.Context, isAnyTime bool, q deletedQuery) ([]sighting, error) {
	after := q.After
	q.Range = filetree.Range{Dir: ".", Recursive: true}
	if rel, isInside := filetree.Rel(p.Path, after); isInside && rel != "." {
		q.After = rel
	} else if filetree.Compare(p.Path, after) < 0 {
		return nil, nil
	}
	snapshots := p.own
	if isAnyTime {
		snapshots = p.history.unrejected()
	}
	found, err := p.history.deleted(ctx, snapshots, q)
	for i := range found {
		found[i] = found[i].withPrefix(p.Path)
	}
	return found, err
}

// unrejected returns the snapshots that no rollback has rejected, or all if there are no others.
func (h *history) unrejected() []*snapshot {
	if accepted := seq.Filter(h.snapshots, func(s *snapshot) bool { return !h.isRejected(s) }); len(accepted) > 0 {
		return accepted
	}
	return h.snapshots
}
