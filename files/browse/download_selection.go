package browse

import (
	"context"
	"maps"
	"path"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
)

// Like a restore, the download of a selection finds its files in one walk, and reads each snapshot as one stream. A folder, and
// a file whose own history may choose another version, are added by themselves.

// selectedGroup is the selected paths of one subvolume at one time.
type selectedGroup struct {
	history *history // of the innermost directory that the subvolume and the request have in common
	shift   shift    // here is in the requested share
	at      string
	paths   []string // in the history
}

// addSelection adds some entries below the requested path, with the files that have their Mac's tags.
func (d *bundle) addSelection(ctx context.Context, only []fileapi.SelectedFile) error {
	times := map[string]string{}
	var spots []filetree.Spot
	for _, file := range only {
		rel := shell.UnescapePath(file.Path)
		if rel == "." || !filetree.ValidPath(rel) {
			return problem.Usage("%q is not a path in %s.", file.Path, d.history.subject())
		}
		name := path.Join(d.history.path, rel)
		times[name] = file.At
		spots = append(spots, filetree.Spot{Path: name, Below: true})
	}
	for _, g := range d.history.group(ctx, filetree.NewScope(spots), times) {
		if err := d.addGroup(ctx, g); err != nil {
			return err
		}
	}
	if d.first.history == nil {
		return problem.Errorf(problem.CodeRestoreIncomplete, "%s.", d.warnings[0])
	}
	return nil
}

// group divides some paths of the share by the subvolume of their directory, and by their time.
func (h *history) group(ctx context.Context, selected filetree.Scope, times map[string]string) (groups []*selectedGroup) {
	type key struct{ share, at string }
	known := map[key]*selectedGroup{}
	for _, spot := range selected {
		dir := path.Dir(spot.Path)
		inner := h.browser.placesOf(h.share, dir, false)[0]
		k := key{inner.share.Addresses[0], times[spot.Path]}
		if known[k] == nil {
			g := &selectedGroup{history: h, shift: shiftBetween(dir, inner.path), at: k.at}
			if k.share != h.share.Addresses[0] {
				g.history = h.historyOf(ctx, g.shift.here)
			}
			known[k] = g
			groups = append(groups, g)
		}
		known[k].paths = append(known[k].paths, path.Join(inner.path, path.Base(spot.Path)))
	}
	return groups
}

// historyOf returns the history that a path of the share has when it is requested by itself.
func (h *history) historyOf(ctx context.Context, name string) *history {
	places := h.browser.placesOf(h.share, name, !h.share.isReplica())
	own := newHistory(h.library, places[0].share, places[0].path)
	own.span(ctx, places)
	return own
}

func (d *bundle) addGroup(ctx context.Context, g *selectedGroup) error {
	h := g.history
	snapshots := g.snapshots()
	seen, err := g.sightings(ctx, snapshots)
	if err != nil {
		return err
	}
	companions := earlierWalk{last: selection{history: h}, snapshots: snapshots, journals: map[string]bool{}}
	for name := range seen {
		_, companions.journals[name] = databaseOf(name)
	}
	parts := h.parts(snapshots, true, nesting.Options{AcceptDamage: true})
	files, all := bundledFiles{shift: g.shift}, origins{}
	names := slices.Concat(g.paths, slices.Collect(maps.Keys(seen)))
	slices.SortFunc(names, filetree.Compare)
	for _, name := range slices.Compact(names) {
		s, wasSeen := seen[name]
		wasInPart := slices.ContainsFunc(parts, func(p *part) bool { return nesting.Contains(p.Path, name) })
		outer, _ := g.shift.fromStore(name)
		isFile := wasSeen && !s.Entry.IsDir() && !wasInPart
		switch {
		case isFile && g.at == "" && companions.isAtOdds(ctx, h.selectSeen(s, ".")):
			d.warnings = append(d.warnings,
				phrase.Sprintf("%s is left out, because the files that belong to it have changed since", shell.EscapePath(outer)))
		case isFile && h.selectSeen(s, ".").isChosenFor(g.at):
			d.noteChosen(h.selectSeen(s, "."))
			files.plan = append(files.plan, all.additionOf(h, ".", h.path, s))
		default:
			if err := d.addTree(ctx, d.history.historyOf(ctx, outer), outer, g.at); err != nil {
				return err
			}
		}
	}
	for from := range all {
		h.needChoice(g.at, from.snapshot)
	}
	d.files = append(d.files, files)
	return nil
}

// snapshots returns those in which the paths of g are sought, newest first.
func (g *selectedGroup) snapshots() []*snapshot {
	if g.at == "" {
		return seq.Filter(g.history.unrejected(), func(s *snapshot) bool { return !s.isUnfinished() })
	}
	if s := g.history.named(g.at); s != nil {
		return []*snapshot{s}
	}
	return nil // the history of each path reads the time
}

// sightings returns the newest one of each path of g, and of the file with its tags.
func (g *selectedGroup) sightings(ctx context.Context, snapshots []*snapshot) (map[string]sighting, error) {
	var spots []filetree.Spot
	for _, name := range g.paths {
		spots = append(spots, filetree.Spot{Path: name})
		if tags := appleDoubleOf(name); filetree.ValidPath(tags) {
			spots = append(spots, filetree.Spot{Path: tags})
		}
	}
	scope := filetree.NewScope(spots)
	seen := map[string]sighting{}
	c := g.history.cursorIn(scope, filetree.Range{Dir: g.history.path, Recursive: true}, snapshots...)
	for ; len(snapshots) > 0; c.advance() {
		next, err := c.peek(ctx)
		if next == nil {
			return seen, err
		}
		if scope.Contains(next.Entry.Path) {
			seen[next.Entry.Path] = *next
		}
	}
	return seen, nil
}

// isAtOdds reports whether a file would corrupt a database or repository whose other files are from their newest snapshots.
func (w *earlierWalk) isAtOdds(ctx context.Context, s selection) bool {
	return w.isStaleRef(ctx, s) || w.isStaleJournal(ctx, s) || w.hasLaterJournal(ctx, s)
}
