package browse

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// part is a nested subvolume below the requested path. Its Path is relative to the outer share.
type part struct {
	nesting.Part
	history *history          // nil unless it was found
	ages    map[*snapshot]int // for each of own, that of the newest outer snapshot to which it belongs
	own     []*snapshot       // those that belong to the outer snapshots, newest first

	isEarlier bool // it was deleted before the folder around it; see withEarlier
}

// parts returns the nested subvolumes below the requested path in some snapshots, outer ones first.
func (h *history) parts(outer []*snapshot, recursive bool, options nesting.Options) []*part {
	type identity struct {
		path  string
		share btrfs.UUID
		state nesting.State
	}
	known := map[identity]*part{}
	var parts []*part
	for _, s := range wholeSnapshots(outer) {
		shift := s.holders[0].shift
		options.Wanted = func(name string) bool {
			at, inside := shift.fromStore(name)
			isBelow := inside && at != h.path && nesting.Contains(h.path, at)
			return isBelow && (recursive || path.Dir(at) == h.path)
		}
		for _, found := range nesting.Resolve(s.record, h.library, options).Parts {
			found.Path, _ = shift.fromStore(found.Path)
			id := identity{found.Path, found.Share, found.State}
			if known[id] == nil {
				known[id] = h.newPart(found)
				parts = append(parts, known[id])
			}
			known[id].use(found.Snapshot.Origin, s.age)
		}
	}
	slices.SortStableFunc(parts, func(a, b *part) int { return filetree.Compare(a.Path, b.Path) })
	return parts
}

func (h *history) newPart(found nesting.Part) *part {
	p := &part{Part: found, ages: map[*snapshot]int{}}
	if found.State == nesting.Found {
		own := h.library.owners[found.Snapshot.Origin]
		p.history = newHistory(h.library, own.share, ".")
		p.history.order(p.history.include(own, "."))
	}
	return p
}

func (p *part) use(origin btrfs.UUID, age int) {
	if p.history == nil {
		return
	}
	if s := p.history.byOrigin[origin]; s != nil && !slices.Contains(p.own, s) {
		p.own = append(p.own, s)
		p.ages[s] = age
	}
}

// omission is the warning for a part without a snapshot of the requested time.
func (p *part) omission() string {
	return "the nested subvolume " + shell.EscapePath(p.Path) + " is left out, because it has no snapshot of the same time"
}

// hasEntryFor reports whether the live share has anything at the path of a part.
func (h *history) hasEntryFor(p *part) bool {
	_, err := os.Lstat(path.Join(h.share.Dir, p.Path))
	return h.share.Dir != "" && err == nil
}

// hasDirectoryFor reports whether the live share has a plain directory at the path of a part.
func (h *history) hasDirectoryFor(p *part) bool {
	dir, err := filetree.OpenDir(h.share.Dir, p.Path)
	if err != nil {
		return false
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	_, err = btrfs.Info(dir)
	return err != nil
}

// hasSubvolumeAt reports whether the live share has a nested subvolume at a path.
func (h *history) hasSubvolumeAt(name string) bool {
	dir, err := filetree.OpenDir(h.share.Dir, name)
	if err != nil {
		return false
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	_, err = btrfs.Info(dir)
	return err == nil
}

// becameDirectory is the warning for a deleted subvolume whose files were restored in its place.
func (h *history) becameDirectory(p *part) phrase.Text {
	return phrase.Sprintf("the nested subvolume %s came back as a plain directory, which is copied with its share%s",
		shell.EscapePath(p.Path), hint.TaskArchive.For(path.Join(h.share.Path, p.Path)).After(". To end its own tasks, run: "))
}

// leftEmpty is the warning for a nested subvolume that becomes an empty directory.
func leftEmpty(name string) string {
	return "the nested subvolume " + shell.EscapePath(name) + " is left empty, because no copy of it was found"
}

// warnings says how the snapshot of a part that was found differs from the expected one.
func (p *part) warnings() []phrase.Text {
	var list []phrase.Text
	if p.isEarlier {
		return nil
	}
	if !p.Exact {
		list = append(list, phrase.Sprintf("%s is from snapshot %s", shell.EscapePath(p.Path), phrase.Snapshot(p.Snapshot.Name)))
	}
	if p.Passed != "" {
		list = append(list, phrase.Sprintf("%s: %s", shell.EscapePath(p.Path), passedOver(p.Passed)))
	}
	return list
}

func (h *history) noteOmission(ctx context.Context, reason phrase.Text) {
	problem.NoteSilence(ctx, problem.Silence{Appliance: h.holders[0].Appliance, Pool: h.holders[0].Pool, Reason: reason})
}

// withParts merges the matches in nested subvolumes into those that were found in the share itself. Where
// several have a path, the newest snapshot stands for it.
func (h *history) withParts(ctx context.Context, found []sighting, parts []*part, q SearchQuery) ([]sighting, error) {
	for _, p := range parts {
		isFound := func(other *part) bool { return other.Path == p.Path && other.State == nesting.Found }
		isOrdinary := func(s sighting) bool { return s.Entry.Path == p.Path }
		if p.State == nesting.Missing && !slices.ContainsFunc(parts, isFound) && !slices.ContainsFunc(found, isOrdinary) {
			h.noteOmission(ctx, phrase.Of(p.omission()))
		}
	}
	ages := map[*snapshot]int{}
	for _, s := range found {
		ages[s.snapshot] = s.snapshot.age
	}
	for _, p := range parts {
		if p.State != nesting.Found {
			continue
		}
		more, err := p.matches(ctx, q)
		if err != nil {
			return nil, err
		}
		maps.Copy(ages, p.ages)
		found = append(found, more...)
	}
	slices.SortStableFunc(found, func(a, b sighting) int {
		return cmp.Or(filetree.Compare(a.Entry.Path, b.Entry.Path), cmp.Compare(ages[a.snapshot], ages[b.snapshot]))
	})
	return slices.CompactFunc(found, func(a, b sighting) bool { return a.Entry.Path == b.Entry.Path }), nil
}

// matches answers a query of the outer share, with its paths.
func (p *part) matches(ctx context.Context, q SearchQuery) ([]sighting, error) {
	var found []sighting
	wanted := q.matcher()
	add := func(s sighting) {
		s.Entry.Path = path.Join(p.Path, s.Entry.Path)
		if wanted(s.Entry.Path) && filetree.Compare(s.Entry.Path, q.Range.After) > 0 {
			found = append(found, s)
		}
	}
	if root := p.history.stat(ctx, StatQuery{Path: "."}, copiesOf(p.own[0])); len(root) > 0 {
		add(root[0])
	}
	inner := SearchQuery{Range: filetree.Range{Dir: ".", Recursive: true}, Limit: maxMatches, Words: q.Words.below(p.Path)}
	if !strings.Contains(q.Pattern, "/") { // otherwise it applies to the whole path
		inner.Pattern = q.Pattern
	}
	for c := p.history.cursor(inner, p.own...); q.Range.Recursive && len(found) < q.Limit; c.advance() {
		next, err := c.peek(ctx)
		if next == nil {
			return found, err
		}
		add(*next)
	}
	return found, nil
}

// lacks reports whether a part is missing, and the user has not accepted that.
func (t *tree) lacks(p *part, accept tolerance) bool {
	isExcused := accept.uncopied && p.Uncopied
	return p.State == nesting.Missing && !accept.missing && !isExcused
}

// makeParentsOf creates the directories between the restored path and a part. No copy has those inside a read-only snapshot.
func (r *restoring) makeParentsOf(p *part, open opener) error {
	for _, dir := range nesting.Parents(p.Path) {
		if nesting.Contains(dir, r.history.path) {
			continue
		}
		if err := open.makeDir(dir); err != nil {
			return err
		}
	}
	return nil
}

// refillParentsOf is like makeParentsOf for a restore of missing entries, after those of the outer share. A dry run
// counts the part instead.
func (f *refilling) refillParentsOf(ctx context.Context, p *part) error {
	isPassed := slices.ContainsFunc(nesting.Parents(p.Path), func(dir string) bool { return f.passed[dir] != nil })
	if isPassed || p.Tentative || !slices.Contains(f.parts, p) || f.passesOver(p.history, p.own[0]) {
		return nil
	}
	rel, _ := filetree.Rel(f.history.path, p.Path)
	dest, err := f.spelling.open(rel)
	if errors.Is(err, filetree.ErrSymlink) || errors.Is(err, syscall.ENOTDIR) {
		return nil // as in visit
	}
	if err != nil {
		return err
	}
	defer dest.Close()
	switch {
	case dest.MissingParents == 0, dest.OtherMount && !f.browser.Root:
		return nil
	case f.req.DryRun:
		f.noteRestored(p.Path, rel, p.own[0], p.history.supersededAt(p.own[0]))
		return nil
	}
	if err := f.flush(ctx); err != nil {
		return err
	}
	return f.makeParentsOf(p, f.openLive)
}
