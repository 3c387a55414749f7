package browse

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
)

// searched is a snapshot of a search or comparison. It is opened on first use.
type searched struct {
	store  *Local
	origin btrfs.UUID
	opened *openSnapshot
	names  *btrfs.NameTree
	isRead bool // through its paths, and not only as a NameTree
}

func (s *searched) isLive() bool { return s.origin.IsZero() }

func (s *searched) open() (err error) {
	if s.opened == nil {
		s.opened, err = s.store.open(s.origin)
	}
	return err
}

func (s *searched) tree() (*filetree.Tree, error) {
	if err := s.open(); err != nil {
		return nil, err
	}
	s.isRead = true
	return s.opened.Tree, nil
}

func (s *searched) nameTree() (*btrfs.NameTree, error) {
	err := s.open()
	switch {
	case err != nil, s.names != nil:
	case s.isLive():
		s.names, err = btrfs.NewLiveNameTree(s.opened.root)
	default:
		s.names, err = btrfs.NewNameTree(s.opened.root)
	}
	return s.names, err
}

// close accepts nil.
func (s *searched) close() {
	if s != nil && s.opened != nil {
		s.opened.close()
	}
}

// finish closes s, which may be nil, and fails if it was deleted while its paths were read. A deletion does not
// affect a NameTree, because the kernel keeps the tree of an open subvolume.
func (s *searched) finish() error {
	if s == nil || s.opened == nil {
		return nil
	}
	defer s.close()
	if !s.isRead {
		return nil
	}
	return s.store.confirm(s.opened)
}

func nameTrees(a, b *searched) (ofA, ofB *btrfs.NameTree, err error) {
	ofA, err = a.nameTree()
	if err != nil {
		return nil, nil, err
	}
	ofB, err = b.nameTree()
	return ofA, ofB, err
}

// affects returns a function that reports whether the entries of a directory matter for r.
func affects(r filetree.Range) func(dir string) bool {
	return func(dir string) bool {
		_, isAbove := filetree.Rel(dir, r.Dir)
		_, isBelow := filetree.Rel(r.Dir, dir)
		return isAbove || (isBelow && r.Recursive)
	}
}

// pathsNotIn is [btrfs.NameTree.PathsNotIn] with a cache, which may be nil. q.Wanted must be affects(r).
func (s *searched) pathsNotIn(
	ctx context.Context, other *searched, r filetree.Range, q btrfs.NameQuery, cache *ChangeCache,
) ([]btrfs.NamedPath, error) {
	if s.isLive() || other.isLive() {
		cache = nil
	}
	key := changeKey{s.store.subvolumes[s.origin].uuid, other.store.subvolumes[other.origin].uuid, r.Dir, r.Recursive}
	if paths, found := cache.get(key); found {
		return paths, nil
	}
	own, others, err := nameTrees(s, other)
	if err != nil {
		return nil, err
	}
	paths, err := own.PathsNotIn(ctx, others, q)
	if err != nil {
		return nil, err
	}
	cache.put(key, paths)
	return paths, nil
}

func (s *searched) modifiedSince(ctx context.Context, other *searched, q btrfs.NameQuery) ([]string, error) {
	own, others, err := nameTrees(s, other)
	if err != nil {
		return nil, err
	}
	return own.ModifiedSince(ctx, others, q)
}
