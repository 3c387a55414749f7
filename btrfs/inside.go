package btrfs

import (
	"context"
	"slices"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// Inside returns the sorted paths of the subvolumes that lie directly in a share. Unlike Share.Nested, it includes snapshots.
func (p *Pool) Inside(ctx context.Context, share Share) (_ []string, err error) {
	defer sys.WrapError("list the subvolumes in", share.Name, &err)
	found, err := children(ctx, p.dir, fstree.Location{Tree: share.ID}, fstree.FindDir(p.dir))
	if err != nil {
		return nil, err
	}
	paths := make([]string, len(found))
	for i, child := range found {
		paths[i] = child.Path
	}
	slices.Sort(paths)
	return paths, nil
}
