package browse

import (
	"context"
	"path"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/fileapi"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// noteMoves names the missing entries of some snapshots of h that have only moved, and prepares to leave them out if that is
// requested. at is the place of h's share in the outer one, and scope has the paths that may be missing.
func (f *refilling) noteMoves(ctx context.Context, h *history, at string, snapshots []*snapshot, scope filetree.Scope) error {
	if len(scope) == 0 || f.passesOver(h, snapshots[0]) {
		return nil
	}
	q := deletedQuery{Dir: h.path, Recursive: true, only: scope, limit: maxMovedPaths, findsMoves: true}
	missing, err := h.deleted(ctx, snapshots, q)
	if err != nil {
		return err
	}
	for _, s := range missing {
		if s = s.withPrefix(at); s.movedTo != "" && f.selected.Touches(s.Entry.Path) {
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
	for dir := path.Dir(from); dir != "." && f.req.SkipsMoved(); dir = path.Dir(dir) {
		f.split[dir] = true
	}
	f.reportMove(from, to, f.req.SkipsMoved())
}

// reportMove adds a move to the result.
func (r *restoring) reportMove(from, to string, isSkipped bool) {
	r.status.MovedPaths++
	r.status.SkippedMoved = isSkipped
	if len(r.status.Moved) < maxNamedPaths {
		rel, _ := filetree.Rel(r.history.path, from)
		absolute := path.Join(r.history.share.Dir, to)
		r.status.Moved = append(r.status.Moved, fileapi.MovedPath{Path: shell.EscapePath(rel), MovedTo: shell.EscapePath(absolute)})
	}
}

// checkNotMoved fails if t is a folder that has lost nothing, because all its files are elsewhere.
func (t tree) checkNotMoved() error {
	if len(t.earlier.moved) == 0 || len(t.earlier.entries[nil]) > 0 || len(t.earlier.failures) > 0 || len(t.contents) > 0 {
		return nil
	}
	first := t.earlier.moved[0]
	return problem.Errorf(problem.CodeFileExists, "the files of %s have only moved, so nothing was restored.", t.history.subject()).
		Fact("%s is now %s", shell.EscapePath(first.Entry.Path), shell.EscapePath(path.Join(t.history.share.Dir, first.movedTo))).
		Hint(hint.Again("--skip-moved=false", "").Remark("to have them in both places"))
}

// noteMovedPart is like noteMoves for a nested subvolume as a whole. It returns its present path if it has moved.
func (f *refilling) noteMovedPart(p *part) string {
	to := f.history.newPathOf(p)
	if to == "" || !f.history.isOriginalPlace(f.dest) {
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

// skipsAsMoved reports whether a missing path is left out.
func (f *refilling) skipsAsMoved(name string) bool { return f.req.SkipsMoved() && f.moved[name] != "" }
