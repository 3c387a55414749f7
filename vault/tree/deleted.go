package tree

import (
	"context"
	"slices"
	"strings"

	"btrmesh/vault/format"
)

// SaveDeleted stores a directory with the entries of last that next lacks, and the directories above them. It returns nil if
// there are none. A file that has only moved, or whose name has passed to another file, is not deleted. Moves are recognised
// only if isSameSubvolume says that the inode numbers of the two trees are comparable.
func SaveDeleted(ctx context.Context, saver Saver, last, next *Tree, isSameSubvolume bool) (*Node, error) {
	d := deletions{before: last, after: next, skipsEqual: true, saver: saver}
	if isSameSubvolume {
		d.changed = map[life]bool{}
		if err := d.findChanged(ctx, rootPlace, &last.root, &next.root); err != nil {
			return nil, err
		}
	}
	return d.save(ctx, rootPlace, &last.root, &next.root)
}

// life identifies an inode within a subvolume, whatever its content.
type life struct{ inode, generation uint64 }

func lifeOf(n *Node) life { return life{n.Inode, n.Generation} }

// deletions holds the state of one call to SaveDeleted.
type deletions struct {
	comparison
	saver   Saver
	changed map[life]bool // the inodes of the later tree that have a new name or state
}

func (d deletions) findChanged(ctx context.Context, at place, old, now *Node) error {
	return d.eachPair(ctx, at, old, now, func(at place, old, now *Node) error {
		if now == nil {
			return nil
		}
		d.changed[lifeOf(now)] = now.Generation != 0
		return d.findChanged(ctx, at, old, now)
	})
}

// save returns the deleted part of old, or nil. now has the same path in the later tree, or is nil.
func (d deletions) save(ctx context.Context, at place, old, now *Node) (*Node, error) {
	if visibleType(old) == 0 {
		return nil, nil
	}
	isDeleted := visibleType(old) != visibleType(now) && !d.changed[lifeOf(old)]
	if !old.IsDir() {
		if isDeleted {
			return old, nil
		}
		return nil, nil
	}
	var entries Encoder
	err := d.eachPair(ctx, at, old, now, func(at place, old, now *Node) error {
		deleted, err := d.save(ctx, at, old, now)
		if deleted == nil {
			return err
		}
		isDeleted = true
		return entries.Add(deleted)
	})
	if err != nil || !isDeleted {
		return nil, err
	}
	dir := *old
	dir.Subtree, err = d.saver.Save(ctx, format.TreeBlob, entries.Finish())
	return &dir, err
}

// With stores a copy of t that has n in the subdirectory with the given names, and returns its root. The copy keeps an entry of
// n's name that t has there. t may be nil for an empty tree.
func (t *Tree) With(ctx context.Context, saver Saver, n Node, dirs ...string) (Node, error) {
	var root *Node
	if t != nil {
		root = &t.root
	}
	dir, err := t.list(ctx, rootPlace, root)
	if err != nil {
		return Node{}, err
	}
	if len(dirs) > 0 {
		below, err := t.Subtree(ctx, dirs[0])
		if err != nil {
			return Node{}, err
		}
		if n, err = below.With(ctx, saver, n, dirs[1:]...); err != nil {
			return Node{}, err
		}
		n.Name = dirs[0]
	}
	i, exists := slices.BinarySearchFunc(dir.nodes, n.Name, func(n RawNode, name string) int { return strings.Compare(n.Name, name) })
	if exists && len(dirs) == 0 {
		return *root, nil
	}
	later := slices.DeleteFunc(dir.nodes[i:], func(raw RawNode) bool { return raw.Name == n.Name })
	var entries Encoder
	if err := addAll(&entries, dir.nodes[:i]); err != nil {
		return Node{}, err
	}
	if err := entries.Add(&n); err != nil {
		return Node{}, err
	}
	if err := addAll(&entries, later); err != nil {
		return Node{}, err
	}
	id, err := saver.Save(ctx, format.TreeBlob, entries.Finish())
	return Node{Mode: plainDirMode, Modified: n.Modified, Changed: n.Changed, Subtree: id}, err
}

func addAll(entries *Encoder, nodes []RawNode) error {
	for _, raw := range nodes {
		if err := entries.AddRaw(raw); err != nil {
			return err
		}
	}
	return nil
}

// Subtrees returns the directories at the top of t. Their roots have their names.
func (t *Tree) Subtrees(ctx context.Context) (dirs []*Tree, _ error) {
	err := t.eachChild(ctx, rootPlace, &t.root, func(_ place, n *Node) error {
		if n.IsDir() {
			dirs = append(dirs, &Tree{blobs: t.blobs, root: *n})
		}
		return nil
	})
	return dirs, err
}
