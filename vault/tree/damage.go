package tree

import (
	"context"
	"errors"
	"io/fs"

	"btrmesh/vault/format"
)

// maxIntactDirs bounds the memory of a search for damage.
const maxIntactDirs = 1 << 18

// DamagedFiles returns up to limit paths, in the order of a walk: the files with a blob that the index lacks, and
// the directories whose listing is lost. It loads no data blob.
func (t *Tree) DamagedFiles(ctx context.Context, limit int) (paths []string, more bool, err error) {
	s := damageSearch{tree: t, limit: limit, intact: map[format.ID]bool{}}
	err = s.search(ctx, rootPlace, &t.root)
	if errors.Is(err, fs.SkipAll) {
		return s.paths, true, nil
	}
	if err != nil {
		return nil, false, err
	}
	return s.paths, false, nil
}

type damageSearch struct {
	tree   *Tree
	limit  int
	paths  []string
	intact map[format.ID]bool // the subtrees without damage
}

func (s *damageSearch) search(ctx context.Context, at place, n *Node) error {
	if !n.IsDir() {
		_, err := n.Spans(s.tree.blobs)
		if err != nil {
			return s.note(at, at.wrap(err))
		}
		return nil
	}
	if s.intact[n.Subtree] {
		return nil
	}
	found := len(s.paths)
	err := s.tree.eachChild(ctx, at, n, func(at place, child *Node) error { return s.search(ctx, at, child) })
	if err != nil {
		return s.note(at, err)
	}
	if len(s.paths) == found && len(s.intact) < maxIntactDirs {
		s.intact[n.Subtree] = true
	}
	return nil
}

// note records the path if err reports damage, and returns any other error.
func (s *damageSearch) note(at place, err error) error {
	switch {
	case !isDamage(err):
		return err
	case len(s.paths) >= s.limit:
		return fs.SkipAll
	}
	s.paths = append(s.paths, at.path)
	return nil
}

// SaveIntact stores a copy of t without the paths that DamagedFiles would return. It returns its root, or nil if that is lost.
func (t *Tree) SaveIntact(ctx context.Context, saver Saver) (*Node, error) {
	return t.saveIntact(ctx, saver, rootPlace, t.root)
}

func (t *Tree) saveIntact(ctx context.Context, saver Saver, at place, n Node) (_ *Node, err error) {
	var entries Encoder
	if n.IsDir() {
		err = t.eachChild(ctx, at, &n, func(at place, child *Node) error {
			intact, err := t.saveIntact(ctx, saver, at, *child)
			if intact == nil {
				return err
			}
			return entries.Add(intact)
		})
	} else {
		_, err = n.Spans(t.blobs)
	}
	if isDamage(err) {
		return nil, nil
	}
	if err == nil && n.IsDir() {
		n.Subtree, err = saver.Save(ctx, format.TreeBlob, entries.Finish())
	}
	if err != nil {
		return nil, err
	}
	return &n, nil
}
