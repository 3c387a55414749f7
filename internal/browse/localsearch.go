package browse

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/filetree"
)

// A comparison with the previous snapshot gives way to a walk when it would cost more.
const (
	minComparedItems = 8192
	itemsPerPath     = 8 // tree items that cost as much to read as a path costs to walk
)

// Search implements Store. It walks the first snapshot. Of each later one it visits only the paths that the
// previous one lacks, if the two have a common history.
func (l *Local) Search(ctx context.Context, q SearchQuery) ([]Match, error) {
	if !filetree.ValidPath(q.Range.Dir) || len(q.Snapshots) > maxSnapshots || q.Limit < 1 || q.Limit > maxMatches {
		return nil, errBadQuery
	}
	s := localSearch{store: l, query: q, matches: matcher(q.Pattern), listed: map[filetree.Stamp]bool{}}
	defer s.replacePrevious(nil, nil)
	for _, origin := range q.Snapshots {
		if err := s.add(ctx, origin); err != nil {
			return nil, err
		}
	}
	if err := s.confirmPrevious(); err != nil {
		return nil, err
	}
	return s.found, nil
}

// localSearch is a search in progress.
type localSearch struct {
	store   *Local
	query   SearchQuery
	matches func(string) bool
	found   []Match // in walk order

	listed        map[filetree.Stamp]bool // the states of the directory that a search without recursion has seen
	walked        int                     // paths in the last complete walk
	previous      *openSnapshot           // nil at first
	previousNames *btrfs.NameTree         // nil if previous cannot be compared
}

func (s *localSearch) confirmPrevious() error {
	if s.previous == nil {
		return nil
	}
	return s.store.confirm(s.previous)
}

func (s *localSearch) replacePrevious(next *openSnapshot, names *btrfs.NameTree) {
	if s.previous != nil {
		s.previous.close()
	}
	s.previous = next
	s.previousNames = names
}

// add merges the matches of one snapshot into the result.
func (s *localSearch) add(ctx context.Context, origin btrfs.UUID) error {
	snapshot, err := s.store.open(origin)
	if err != nil {
		return err
	}
	names, err := btrfs.NewNameTree(snapshot.root)
	defer s.replacePrevious(snapshot, names)
	if err != nil && !errors.Is(err, btrfs.ErrIncomparable) {
		return err
	}
	isListed, err := s.isListed(snapshot.Tree)
	if err != nil {
		return err
	}
	if !isListed {
		if err := s.visitNewPaths(ctx, origin, snapshot.Tree, names); err != nil {
			return err
		}
	}
	return s.confirmPrevious()
}

// isListed reports whether a search without recursion has nothing to learn from a tree.
func (s *localSearch) isListed(tree *filetree.Tree) (bool, error) {
	if s.query.Range.Recursive {
		return false, nil
	}
	dir, err := tree.Stat(s.query.Range.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	wasListed := s.listed[dir.Stamp]
	s.listed[dir.Stamp] = true
	return wasListed, nil
}

func (s *localSearch) visitNewPaths(ctx context.Context, origin btrfs.UUID, tree *filetree.Tree, names *btrfs.NameTree) error {
	var added []Match
	visited := 0
	visit := func(item filetree.Item) error {
		visited++
		preceding, known := slices.BinarySearchFunc(s.found, item.Path, func(m Match, path string) int {
			return filetree.Compare(m.Entry.Path, path)
		})
		if preceding+len(added) >= s.query.Limit {
			return fs.SkipAll
		}
		if known || !s.matches(item.Path) {
			return nil
		}
		e, err := item.Stat()
		if errors.Is(err, fs.ErrNotExist) { // just deleted from a live share
			return nil
		}
		added = append(added, Match{Snapshot: origin, Entry: e})
		return err
	}
	roots, err := s.compare(ctx, names)
	switch {
	case errors.Is(err, btrfs.ErrIncomparable):
		err = s.walk(ctx, tree, visit)
		s.walked = visited
	case err == nil:
		err = tree.WalkBelow(ctx, s.query.Range, roots, visit)
	}
	if err != nil || len(added) == 0 {
		return err
	}
	s.found = append(s.found, added...)
	slices.SortFunc(s.found, func(a, b Match) int { return filetree.Compare(a.Entry.Path, b.Entry.Path) })
	s.found = s.found[:min(len(s.found), s.query.Limit)]
	return nil
}

func (s *localSearch) walk(ctx context.Context, tree *filetree.Tree, visit func(filetree.Item) error) error {
	_, err := tree.Stat(s.query.Range.Dir) // it may be the placeholder of a nested subvolume
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return tree.Walk(ctx, s.query.Range, visit)
}

// compare returns the paths at and below which a snapshot may have more than the previous one.
func (s *localSearch) compare(ctx context.Context, names *btrfs.NameTree) ([]string, error) {
	if names == nil || s.previousNames == nil {
		return nil, btrfs.ErrIncomparable
	}
	r := s.query.Range
	wanted := func(dir string) bool {
		_, isAbove := filetree.Rel(dir, r.Dir)
		_, isBelow := filetree.Rel(r.Dir, dir)
		return isAbove || (isBelow && r.Recursive)
	}
	roots, err := names.PathsNotIn(ctx, s.previousNames, btrfs.NameQuery{Wanted: wanted, MaxItems: minComparedItems + itemsPerPath*s.walked})
	if err != nil {
		return nil, err
	}
	leadsToDir := func(root string) bool {
		_, isAbove := filetree.Rel(root, r.Dir)
		return isAbove
	}
	if slices.ContainsFunc(roots, leadsToDir) { // another directory has taken its place
		return nil, btrfs.ErrIncomparable
	}
	return roots, nil
}
