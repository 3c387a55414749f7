package tree

import (
	"context"
	"syscall"
)

// Difference is a path whose node differs between two trees. A path whose type has changed is both added and removed.
type Difference struct {
	Path               string
	IsAdded, IsRemoved bool
}

// EachDifference visits the paths at and below dir in which t differs from previous, until visit returns an error. An
// added or removed directory stands for its content. It does not read the directories that the two trees share.
func (t *Tree) EachDifference(ctx context.Context, previous *Tree, dir string, visit func(Difference) error) error {
	old, err := previous.findDir(ctx, dir)
	if err != nil {
		return err
	}
	now, err := t.findDir(ctx, dir)
	if err != nil {
		return err
	}
	c := comparison{before: previous, after: t, skipsEqual: true}
	return c.eachDifference(ctx, place{path: dir}, old, now, visit)
}

func (c comparison) eachDifference(ctx context.Context, at place, old, now *Node, visit func(Difference) error) error {
	before := visibleType(old)
	after := visibleType(now)
	if before != after {
		return visit(Difference{Path: at.path, IsAdded: after != 0, IsRemoved: before != 0})
	}
	if after == 0 {
		return nil
	}
	if err := visit(Difference{Path: at.path}); err != nil || !now.IsDir() {
		return err
	}
	return c.eachPair(ctx, at, old, now, func(at place, old, now *Node) error { return c.eachDifference(ctx, at, old, now, visit) })
}

// visibleType returns the type bits of a node's mode, or 0 if it is nil or hidden.
func visibleType(n *Node) uint32 {
	if n == nil || n.isHidden() {
		return 0
	}
	return n.Mode & syscall.S_IFMT
}
