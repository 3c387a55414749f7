package tree

import (
	"context"
	"errors"
	"io/fs"

	"btrmesh/btrfs/filetree"
)

// Walk visits the paths of r in the order of [filetree.Compare], until visit returns an error or fs.SkipAll.
// fs.SkipDir omits the paths below the visited one. A directory that does not exist has no paths.
func (t *Tree) Walk(ctx context.Context, r filetree.Range, visit func(filetree.Entry) error) error {
	return t.WalkChanged(ctx, nil, r, nil, visit)
}

// WalkChanged is like Walk, but omits the paths whose nodes are identical in previous, which may be nil. It does
// not read the directories that the two trees share. Unless only is empty, it also omits the paths that it does not touch.
func (t *Tree) WalkChanged(ctx context.Context, previous *Tree, r filetree.Range, only filetree.Scope, visit func(filetree.Entry) error) error {
	old, err := previous.findDir(ctx, r.Dir)
	if err != nil {
		return err
	}
	now, err := t.findDir(ctx, r.Dir)
	if err != nil || now == nil {
		return err
	}
	w := walker{before: previous, after: t, skipsEqual: true, only: only, selection: r, visit: visit}
	if err := w.walk(ctx, place{path: r.Dir}, old, now); !errors.Is(err, fs.SkipAll) {
		return err
	}
	return nil
}

type walker struct {
	comparison
	selection filetree.Range
	visit     func(filetree.Entry) error
}

func (w *walker) walk(ctx context.Context, at place, old, now *Node) error {
	return w.eachPair(ctx, at, old, now, func(at place, old, now *Node) error {
		if now == nil || now.isHidden() {
			return nil
		}
		isSelected := filetree.Compare(at.path, w.selection.After) > 0
		if isSelected {
			err := w.visit(now.Entry(at.path))
			if errors.Is(err, fs.SkipDir) {
				return nil
			}
			if err != nil {
				return err
			}
		}
		_, leadsToStart := filetree.Rel(at.path, w.selection.After)
		if w.selection.Recursive && now.IsDir() && (isSelected || leadsToStart) {
			return w.walk(ctx, at, old, now)
		}
		return nil
	})
}
