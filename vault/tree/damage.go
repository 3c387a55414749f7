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
