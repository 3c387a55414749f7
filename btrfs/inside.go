package btrfs

import (
	"context"
	"slices"
)

// Inside returns the sorted paths of the subvolumes that lie directly in a share. Unlike Share.Nested, it includes snapshots.
func (p *Pool) Inside(ctx context.Context, share Share) (_ []string, err error) {
	defer wrapError("list the subvolumes in", share.Name, &err)
	found, err := children(ctx, p.dir, location{tree: share.ID}, findDir(p.dir))
	if err != nil {
		return nil, err
	}
	paths := make([]string, len(found))
	for i, child := range found {
		paths[i] = child.path
	}
	slices.Sort(paths)
	return paths, nil
}
