package browse

import (
	"context"
	"path"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/fileapi"
	"btrmesh/internal/shell"
)

// noteMoves names the missing entries of some snapshots of h that have only moved, and prepares to leave them out if that is
// requested. at is the place of h's share in the outer one.
func (f *refilling) noteMoves(ctx context.Context, h *history, at string, snapshots []*snapshot) error {
	if !f.wantsMoves() || !f.writesIntoLive(h, at) || f.passesOver(h, snapshots[0]) {
		return nil
	}
	q := deletedQuery{Dir: h.path, Recursive: true, limit: maxMovedPaths, findsMoves: true}
	missing, err := h.deleted(ctx, snapshots, q)
	if err != nil {
		return err
	}
	for _, s := range missing {
		if s = s.withPrefix(at); s.movedTo != "" {
			f.noteMove(s.Entry.Path, s.movedTo)
		}
	}
	return nil
}

// noteMove records the former and the present path of an entry in the share.
func (f *refilling) noteMove(from, to string) {
	if f.moved[from] != "" {
		return
	}
	f.moved[from] = to
	for dir := path.Dir(from); dir != "." && f.req.SkipMoved; dir = path.Dir(dir) {
		f.split[dir] = true
	}
	f.status.MovedPaths++
	f.status.SkippedMoved = f.req.SkipMoved
	if len(f.status.Moved) < maxNamedPaths {
		rel, _ := filetree.Rel(f.history.path, from)
		absolute := path.Join(f.history.share.Dir, to)
		f.status.Moved = append(f.status.Moved, fileapi.MovedPath{Path: shell.EscapePath(rel), MovedTo: shell.EscapePath(absolute)})
	}
}

// noteMovedPart is like noteMoves for a nested subvolume as a whole. It returns its present path if it has moved.
func (f *refilling) noteMovedPart(p *part) string {
	to := f.history.newPathOf(p)
	if to == "" || !f.wantsMoves() || !f.history.isOriginalPlace(f.dest) {
		return ""
	}
	f.noteMove(p.Path, to)
	return to
}

// visitMovedPart restores the files that a moved part has lost, at its present path, unless that is outside the request.
func (f *refilling) visitMovedPart(ctx context.Context, p *part, to string, snapshots []*snapshot) error {
	if !nesting.Contains(f.history.path, to) {
		return nil
	}
	return f.visitAll(ctx, p.history, to, snapshots)
}

func (f *refilling) wantsMoves() bool { return f.req.SkipMoved || f.req.Since != "" }

// newPathOf returns the path of a part that has moved within the live share, or else "".
func (h *history) newPathOf(p *part) string {
	if p.history == nil || h.share.Dir == "" || p.history.share.Dir == "" {
		return ""
	}
	now, isInside := filetree.Rel(h.share.Dir, p.history.share.Dir)
	if !isInside || now == p.Path {
		return ""
	}
	return now
}

// skipsAsMoved reports whether a missing path is left out, or is a directory whose entries are restored one by one.
func (f *refilling) skipsAsMoved(name string) bool {
	return f.req.SkipMoved && (f.moved[name] != "" || f.split[name])
}
