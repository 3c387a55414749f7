package browse

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"

	"btrmesh/internal/files/filetree"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/seq"
)

// isPresent reports whether the place of a part is occupied now, or cannot be checked.
func (h *history) isPresent(name string) bool {
	if h.share.Dir == "" {
		return true
	}
	_, err := os.Lstat(path.Join(h.share.Dir, name))
	return !errors.Is(err, fs.ErrNotExist)
}

// deleted returns up to limit paths that the snapshots have and the present state lacks. A directory stands for its
// content.
func (h *history) deleted(ctx context.Context, snapshots []*snapshot, r filetree.Range, limit int) ([]sighting, error) {
	newest := h.present()
	scope := everything()
	if r.Recursive {
		scope = h.scopeOf(ctx, Missing, newest, snapshots...)
	}
	past := h.cursorIn(scope, r, snapshots...)
	present := h.cursorIn(scope, r, newest)
	var found []sighting
	last := r.After
	for len(found) < limit {
		before, now, err := nextPair(ctx, past, present)
		if before == nil && now == nil {
			return found, err
		}
		isDeleted := now == nil && h.provesAbsence(ctx, newest, before.snapshot, before.Entry.Path)
		if isDeleted && (last == "" || !nesting.Contains(last, before.Entry.Path)) {
			found = append(found, *before)
			last = before.Entry.Path
		}
	}
	return found, nil
}

// deletedBelow is like deleted for everything below the requested path, including nested subvolumes. It may return more than
// limit paths. isAnyTime means that snapshots is the whole history.
func (h *history) deletedBelow(ctx context.Context, snapshots []*snapshot, isAnyTime bool, after string, limit int) ([]sighting, error) {
	if isAnyTime {
		snapshots = h.unrejected()
	}
	found, err := h.deleted(ctx, snapshots, filetree.Range{Dir: h.path, Recursive: true, After: after}, limit)
	if err != nil {
		return nil, err
	}
	var gone []*part
	for _, p := range h.parts(snapshots, true, nesting.Options{AcceptDamage: true}) {
		isLive := p.history != nil && (h.share.Dir == "" || p.history.share.Dir == path.Join(h.share.Dir, p.Path))
		switch {
		case !h.isPresent(p.Path) && h.isPresent(path.Dir(p.Path)):
			gone = append(gone, p)
		case isLive:
			inside, err := p.deleted(ctx, isAnyTime, after, limit)
			if err != nil {
				return nil, err
			}
			found = append(found, inside...)
		}
	}
	return h.withParts(ctx, found, gone, SearchQuery{Range: filetree.Range{Dir: h.path, After: after}})
}

// deleted lists the deleted paths of a part that still exists. They and after are relative to the outer share.
func (p *part) deleted(ctx context.Context, isAnyTime bool, after string, limit int) ([]sighting, error) {
	r := filetree.Range{Dir: ".", Recursive: true}
	if rel, isInside := filetree.Rel(p.Path, after); isInside && rel != "." {
		r.After = rel
	} else if filetree.Compare(p.Path, after) < 0 {
		return nil, nil
	}
	snapshots := p.own
	if isAnyTime {
		snapshots = p.history.unrejected()
	}
	found, err := p.history.deleted(ctx, snapshots, r, limit)
	for i := range found {
		found[i].Entry.Path = path.Join(p.Path, found[i].Entry.Path)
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
