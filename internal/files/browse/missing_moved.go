package browse

import (
	"context"
	"path"

	"btrmesh/internal/files/filetree"
	"btrmesh/mesh/control"
)

// noteMoves names the missing entries of some snapshots of h that have only moved, and prepares to leave them out if that is
// requested. at is the place of h's share in the outer one.
func (f *refilling) noteMoves(ctx context.Context, h *history, at string, snapshots []*snapshot) error {
	isWanted := f.req.SkipMoved || f.req.Since != ""
	if !isWanted || !f.writesIntoLive(h, at) || f.passesOver(h, snapshots[0]) {
		return nil
	}
	q := deletedQuery{Range: filetree.Range{Dir: h.path, Recursive: true}, limit: maxMovedPaths, findsMoves: true}
	missing, err := h.deleted(ctx, snapshots, q)
	if err != nil {
		return err
	}
	for _, s := range missing {
		s = s.withPrefix(at)
		if _, isKnown := f.moved[s.Entry.Path]; s.movedTo == "" || isKnown {
			continue
		}
		f.moved[s.Entry.Path] = s.movedTo
		for dir := path.Dir(s.Entry.Path); dir != "." && f.req.SkipMoved; dir = path.Dir(dir) {
			f.split[dir] = true
		}
		f.status.MovedPaths++
		if len(f.status.Moved) < maxNamedPaths {
			rel, _ := filetree.Rel(f.history.path, s.Entry.Path)
			to := path.Join(f.history.share.Dir, s.movedTo)
			f.status.Moved = append(f.status.Moved, control.MovedPath{Path: control.EscapePath(rel), MovedTo: control.EscapePath(to)})
		}
	}
	f.status.SkippedMoved = f.req.SkipMoved && f.status.MovedPaths > 0
	return nil
}

// skipsAsMoved reports whether a missing path is left out, or is a directory whose entries are restored one by one.
func (f *refilling) skipsAsMoved(name string) bool {
	return f.req.SkipMoved && (f.moved[name] != "" || f.split[name])
}
