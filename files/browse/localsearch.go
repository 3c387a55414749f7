package browse

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
)

// A comparison with the previous snapshot gives way to a walk when it would cost more.
const (
	minComparedItems = 8192
	itemsPerPath     = 6 // tree items that cost as much to read as a path costs to walk
)

// Search implements Store. It walks the first snapshot. Of each later one it visits only the paths that the
// previous one lacks, if the two have a common history.
func (l *Local) Search(ctx context.Context, q SearchQuery) ([]Match, error) {
	if !q.isValid() {
		return nil, errBadQuery
	}
	s := localSearch{query: q, matches: q.matcher(), cache: l.Changes, listed: map[filetree.Stamp]bool{}}
	var previous *searched
	for _, origin := range q.Snapshots {
		current := &searched{store: l, origin: origin}
		err := s.add(ctx, current, previous)
		if err := errors.Join(err, previous.finish()); err != nil {
			current.close()
			return nil, err
		}
		previous = current
	}
	if err := previous.finish(); err != nil {
		return nil, err
	}
	return s.found, nil
}

// localSearch is a search in progress.
type localSearch struct {
	query   SearchQuery
	matches func(string) bool
	cache   *ChangeCache
	found   []Match // in walk order

	listed map[filetree.Stamp]bool // the states of the directory that a search without recursion has seen
	walked int                     // paths in the last walk

	// dirs holds the inode numbers of all directories above and in the range that the previous snapshot has, in
	// ascending order, and possibly others. It is nil unless a walk has seen them all.
	dirs []uint64
}

// add merges the matches of one snapshot into the result. previous is nil for the first.
func (s *localSearch) add(ctx context.Context, current, previous *searched) error {
	if isListed, err := s.isListed(current); isListed || err != nil {
		return err
	}
	roots, err := s.rootsOf(ctx, current, previous)
	needsWalk := errors.Is(err, btrfs.ErrIncomparable)
	if !needsWalk && (err != nil || len(roots) == 0) {
		return err
	}
	tree, err := current.tree()
	if err != nil {
		return err
	}
	if s.query.Identify && current.isLive() {
		if err := btrfs.SyncFS(current.opened.root); err != nil { // see btrfs.FileID
			return err
		}
	}
	c := collector{localSearch: s, origin: current.origin, root: current.opened.root}
	if needsWalk {
		err = s.walk(ctx, tree, c.visit)
		s.walked = c.visited
	} else {
		err = tree.WalkScope(ctx, s.query.Range, roots, c.visit)
	}
	if err != nil {
		return err
	}
	slices.Sort(s.dirs)
	s.dirs = slices.Compact(s.dirs)
	s.found = mergeMatches(s.found, c.added, s.query.Limit)
	return nil
}

// isListed reports whether a search without recursion has nothing to learn from a snapshot.
func (s *localSearch) isListed(current *searched) (bool, error) {
	if s.query.Range.Recursive {
		return false, nil
	}
	tree, err := current.tree()
	if err != nil {
		return false, err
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

func (s *localSearch) walk(ctx context.Context, tree *filetree.Tree, visit func(filetree.Item) error) error {
	s.dirs = nil
	_, err := tree.Stat(s.query.Range.Dir) // it may be the placeholder of a nested subvolume
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if len(s.query.Only) > 0 {
		return tree.WalkScope(ctx, s.query.Range, s.query.Only, visit)
	}
	if r := s.query.Range; r.Recursive && r.After == "" {
		s.dirs, err = inodesUpFrom(tree, r.Dir)
		if err != nil {
			return err
		}
	}
	return tree.Walk(ctx, s.query.Range, visit)
}

// inodesUpFrom returns the inode numbers of a directory and of those above it, or nil if the tree omits one.
func inodesUpFrom(tree *filetree.Tree, dir string) ([]uint64, error) {
	var inodes []uint64
	for ; ; dir = path.Dir(dir) {
		e, err := tree.Stat(dir)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		inodes = append(inodes, e.Stamp.Inode)
		if dir == "." {
			return inodes, nil
		}
	}
}

// rootsOf returns the paths at and below which a snapshot may have matches that the previous one lacks. It
// fails with btrfs.ErrIncomparable if they may be anywhere.
func (s *localSearch) rootsOf(ctx context.Context, current, previous *searched) (filetree.Scope, error) {
	if previous == nil {
		return nil, btrfs.ErrIncomparable
	}
	q := btrfs.NameQuery{Wanted: affects(s.query.Range), Dirs: s.dirs, MaxItems: minComparedItems + itemsPerPath*s.walked}
	paths, err := current.pathsNotIn(ctx, previous, s.query.Range, q, s.cache)
	if err != nil {
		return nil, err
	}
	var roots []filetree.Spot
	for _, p := range paths {
		if _, replacesDir := filetree.Rel(p.Path, s.query.Range.Dir); replacesDir {
			return nil, btrfs.ErrIncomparable
		}
		if p.IsDir || s.matches(p.Path) {
			roots = append(roots, filetree.Spot{Path: p.Path, Below: true})
		}
	}
	return filetree.NewScope(roots), nil
}

// collector gathers the matches of one snapshot that a search does not have yet.
type collector struct {
	*localSearch
	origin  btrfs.UUID
	root    *os.File
	added   []Match
	visited int
}

func (c *collector) visit(item filetree.Item) error {
	c.visited++
	preceding, known := findMatch(c.found, item.Path)
	if preceding+len(c.added) >= c.query.Limit {
		c.dirs = nil
		return fs.SkipAll
	}
	if err := c.noteDir(item); err != nil {
		return err
	}
	if known || !c.matches(item.Path) {
		return nil
	}
	e, err := item.Stat()
	if errors.Is(err, fs.ErrNotExist) { // just deleted from a live share
		return nil
	}
	if err != nil {
		return err
	}
	m := Match{Snapshot: c.origin, Entry: e}
	if c.query.Identify && !e.IsDir() {
		m.ID, err = btrfs.FileID(c.root, e.Stamp.Inode)
	}
	c.added = append(c.added, m)
	return err
}

func (c *collector) noteDir(item filetree.Item) error {
	if c.dirs == nil {
		return nil
	}
	inode, err := item.DirInode()
	if errors.Is(err, fs.ErrNotExist) { // just deleted from a live share
		return nil
	}
	if inode != 0 {
		c.dirs = append(c.dirs, inode)
	}
	return err
}
