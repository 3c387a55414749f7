package browse

import (
	"path"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/shell"
)

// selectPaths limits f to the paths that its request lists, if any. The directories above them return only with their contents.
func (f *refilling) selectPaths() {
	f.selected = everything()
	if len(f.req.Only) == 0 {
		return
	}
	var spots []filetree.Spot
	for _, rel := range f.req.Only {
		spots = append(spots, filetree.Spot{Path: path.Join(f.history.path, shell.UnescapePath(rel)), Below: true})
	}
	f.unrestored = map[string]bool{}
	for _, spot := range filetree.NewScope(slices.Clone(spots)) {
		spots = append(spots, filetree.Spot{Path: appleDoubleOf(spot.Path)})
		f.unrestored[spot.Path] = true
		for _, dir := range nesting.Parents(spot.Path) {
			f.split[dir] = true
		}
	}
	f.selected = filetree.NewScope(spots)
}

// noteSelected counts the selected path to which a restored entry belongs.
func (f *refilling) noteSelected(e found) {
	spots := f.selected.From(e.name)
	if len(spots) == 0 || !f.unrestored[spots[0].Path] {
		return
	}
	delete(f.unrestored, spots[0].Path)
	f.status.SelectedPaths++
	if f.req.At == "" {
		e.history.needChoice("", e.snapshot)
	}
}
