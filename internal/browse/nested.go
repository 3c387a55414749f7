package browse

import (
	"context"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/filetree"
	"btrmesh/mesh/control"
)

// part is a nested subvolume below the requested path, which has a history of its own.
type part struct {
	*history
	at string // its path within the outer share
}

// parts returns the nested subvolumes below the requested path, outer ones first.
func (h *history) parts(ctx context.Context, recursive bool) (parts []part) {
	for _, s := range h.browser.Shares {
		at, inside := strings.CutPrefix(s.Path, h.share.Path+"/")
		_, below := filetree.Rel(h.path, at)
		if !inside || !below || s.Family != h.share.Family || !filetree.ValidPath(at) || (!recursive && path.Dir(at) != h.path) {
			continue
		}
		inner := &history{browser: h.browser, share: s, path: ".", byOrigin: map[btrfs.UUID]*snapshot{}}
		inner.load(ctx)
		parts = append(parts, part{inner, at})
	}
	slices.SortFunc(parts, func(a, b part) int { return filetree.Compare(a.at, b.at) })
	return parts
}

// takenWith returns the snapshots of p that were taken together with those of the outer share.
func (p part) takenWith(outer ...*snapshot) []*snapshot {
	return slices.DeleteFunc(slices.Clone(p.snapshots), func(s *snapshot) bool {
		return !slices.ContainsFunc(outer, func(o *snapshot) bool { return o.taken.Equal(s.taken) })
	})
}

// omission is the warning for a part without a snapshot of the requested time.
func (p part) omission() string {
	return "the nested subvolume " + control.EscapePath(p.at) + " is left out, because it has no snapshot of the same time"
}

func (h *history) noteOmission(ctx context.Context, reason string) {
	control.NoteSilence(ctx, control.Silence{Appliance: h.holders[0].Appliance, Pool: h.holders[0].Pool, Reason: reason})
}

// withParts merges the matches in nested subvolumes into those that were found in the share itself.
func (h *history) withParts(ctx context.Context, found []sighting, parts []part, snapshots []*snapshot, q SearchQuery) ([]sighting, error) {
	for _, p := range parts {
		own := p.takenWith(snapshots...)
		if len(own) == 0 {
			h.noteOmission(ctx, p.omission())
			continue
		}
		more, err := p.matches(ctx, own, q)
		if err != nil {
			return nil, err
		}
		found = append(more, found...)
	}
	slices.SortStableFunc(found, func(a, b sighting) int { return filetree.Compare(a.Entry.Path, b.Entry.Path) })
	return slices.CompactFunc(found, func(a, b sighting) bool { return a.Entry.Path == b.Entry.Path }), nil
}

// matches answers a query of the outer share, with its paths.
func (p part) matches(ctx context.Context, snapshots []*snapshot, q SearchQuery) (found []sighting, err error) {
	wanted := matcher(q.Pattern)
	add := func(s sighting) {
		s.Entry.Path = path.Join(p.at, s.Entry.Path)
		if wanted(s.Entry.Path) && filetree.Compare(s.Entry.Path, q.Range.After) > 0 {
			found = append(found, s)
		}
	}
	if root := p.stat(ctx, StatQuery{Path: "."}, copiesOf(snapshots[0])); len(root) > 0 {
		add(root[0])
	}
	inner := SearchQuery{Range: filetree.Range{Dir: ".", Recursive: true}, Limit: maxMatches}
	if !strings.Contains(q.Pattern, "/") { // otherwise it applies to the whole path
		inner.Pattern = q.Pattern
	}
	for c := p.cursor(inner, snapshots...); q.Range.Recursive && len(found) < q.Limit; c.advance() {
		next, err := c.peek(ctx)
		if next == nil {
			return found, err
		}
		add(*next)
	}
	return found, nil
}

// restoreParts restores the nested subvolumes of a directory that was just restored, and adds them to the status.
func (r *restoring) restoreParts(ctx context.Context) error {
	parts := r.history.parts(ctx, true)
	r.warnOfUncopied(part{r.history, "."}, r.snapshot, parts)
	for _, p := range parts {
		own := p.takenWith(r.snapshot)
		if len(own) == 0 {
			r.status.Warnings = append(r.status.Warnings, p.omission())
			continue
		}
		r.warnOfUncopied(p, own[0], parts)
		rel, _ := filetree.Rel(r.history.path, p.at)
		parent, err := filetree.OpenDir(control.UnescapePath(r.dest.name), path.Dir(rel))
		if err != nil { // the restored tree may have a symbolic link there, which must not be followed
			return r.dest.explain(err)
		}
		_ = parent.Close() // opened for reading
		req := control.RestoreFile{At: own[0].name, To: path.Join(r.dest.name, control.EscapePath(rel)), Overwrite: true}
		before := r.status
		inner, err := r.history.browser.restoreOne(ctx, p.history, req, func(progress control.FileRestore) error {
			r.status.Entries, r.status.DoneBytes = before.Entries+progress.Entries, before.DoneBytes+progress.DoneBytes
			r.status.ClonedBytes = before.ClonedBytes + progress.ClonedBytes
			return r.send(r.status)
		})
		if err != nil {
			return control.AsError(err).Fact("%s was restored, but not its nested subvolume %s", r.dest.name, control.EscapePath(rel))
		}
		r.status.Warnings = append(r.status.Warnings, inner.status.Warnings...)
	}
	return nil
}

// warnOfUncopied reports the subvolumes that were nested in a snapshot of outer and are not among parts.
func (r *restoring) warnOfUncopied(outer part, s *snapshot, parts []part) {
	if outer.share.placeholders == nil {
		return
	}
	paths, err := outer.share.placeholders(s.origin)
	if err != nil {
		r.status.Warnings = append(r.status.Warnings, "nested subvolumes may be missing: "+err.Error())
	}
	for _, inner := range paths {
		at := path.Join(outer.at, inner)
		_, requested := filetree.Rel(r.history.path, at)
		if requested && !slices.ContainsFunc(parts, func(p part) bool { return p.at == at }) {
			r.status.Warnings = append(r.status.Warnings,
				"the nested subvolume "+control.EscapePath(at)+" is left out, because the disk has no replica of it")
		}
	}
}

// archiveParts adds the nested subvolumes of a directory to its archive.
func (h *history) archiveParts(ctx context.Context, outer *snapshot, archive filetree.Sink) error {
	for _, p := range h.parts(ctx, true) {
		own := p.takenWith(outer)
		if len(own) == 0 {
			continue // the listing of the directory reports that
		}
		root, all, err := p.locate(ctx, own[0].name)
		if err != nil {
			return err
		}
		if _, err := p.fetch(ctx, sourcesOf(root, all), prefixedSink{archive, p.at}, ctx.Err); err != nil {
			return err
		}
	}
	return nil
}

// prefixedSink moves a tree below a directory.
type prefixedSink struct {
	filetree.Sink
	dir string
}

func (s prefixedSink) Entry(e filetree.Entry) error {
	e.Path = path.Join(s.dir, e.Path)
	if e.HardLink != "" {
		e.HardLink = path.Join(s.dir, e.HardLink)
	}
	return s.Sink.Entry(e)
}
