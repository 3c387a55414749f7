package vaultpool

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
	"btrmesh/vault/tree"
)

// countAll counts the files of a snapshot. It remembers the result, which the preview, the plan and the run of a restore need.
func (v *Vault) countAll(ctx context.Context, r *repo.Reader, local btrfs.UUID) (btrfs.Changes, error) {
	s, err := v.presentSnapshot(local)
	if err != nil {
		return btrfs.Changes{}, err
	}
	v.set.mu.Lock()
	last := v.set.counted[s.Facts.Path]
	v.set.mu.Unlock()
	if last.tree == s.Tree {
		return last.files, nil
	}
	if err := r.CacheTrees(ctx, s.Tree); err != nil {
		return btrfs.Changes{}, err
	}
	whole, err := v.openTree(ctx, r, local)
	if err != nil {
		return btrfs.Changes{}, err
	}
	files, err := tree.Count(ctx, nil, whole)
	if err != nil {
		return btrfs.Changes{}, err
	}
	v.set.mu.Lock()
	defer v.set.mu.Unlock()
	v.set.counted[s.Facts.Path] = countedTree{tree: s.Tree, files: files}
	return files, nil
}

// countedTree is a result of countAll.
type countedTree struct {
	tree  format.ID
	files btrfs.Changes
}

func (v *Vault) countBetween(ctx context.Context, r *repo.Reader, req btrfs.CountRequest) (btrfs.Losses, error) {
	old, err := v.openTree(ctx, r, req.Before)
	if err != nil {
		return btrfs.Losses{}, err
	}
	if req.Folder != "" {
		if old, err = old.Subtree(ctx, req.Folder); err != nil {
			return btrfs.Losses{}, err
		}
	}
	now, err := v.openTree(ctx, r, req.After)
	if err != nil {
		return btrfs.Losses{}, err
	}
	return tree.CountLosses(ctx, old, now, req.Moved)
}
