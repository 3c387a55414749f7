package browse

import (
	"maps"
	"path"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/shell"
)

// noteLeft records the paths that an overwrite has kept in one subvolume. at is its place in the outer share.
func (r *restoring) noteLeft(at string, left []string) {
	for _, inner := range left {
		name := path.Join(at, inner)
		leadsToPart := slices.ContainsFunc(r.parts, func(p *part) bool { return nesting.Contains(name, p.Path) })
		if leadsToPart || r.stubs[name] || slices.Contains(r.skipped.Files, shell.EscapePath(name)) {
			continue // the snapshot has it
		}
		rel, _ := filetree.Rel(r.history.path, name)
		r.left[rel] = true
	}
}

// reportLeft adds those paths to the result.
func (r *restoring) reportLeft() {
	dir := shell.UnescapePath(r.dest.name)
	for _, rel := range slices.Sorted(maps.Keys(r.left)) {
		if len(r.status.Left) < maxNamedPaths {
			r.status.Left = append(r.status.Left, shell.EscapePath(rel))
		}
	}
	r.status.LeftPaths = int64(len(r.left))
	isOriginalPlace := dir == path.Join(r.history.share.Dir, r.history.path)
	r.status.CanRollBack = len(r.left) > 0 && isOriginalPlace && r.status.SavedSnapshot != "" && r.dest.isPlainName()
}

// isPlainName reports whether the path needs no escapes, which a rollback does not accept.
func (d destination) isPlainName() bool { return d.name == shell.UnescapePath(d.name) }
