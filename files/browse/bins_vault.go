package browse

import (
	"context"
	"errors"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/vault/repo"
	stored "btrmesh/vault/tree"
)

// NewVaultBins returns the Bins of a replica in a repository. Each has its batches in one directory for each date. owner
// identifies the replica and its vault, and read is as for NewVault.
func NewVaultBins(owner string, bins []VaultSnapshot, read func(context.Context, func(context.Context, *repo.Reader) error) error) Bins {
	return vaultBins{NewVault(nil, read), owner, bins}
}

type vaultBins struct {
	*Vault
	owner string
	bins  []VaultSnapshot
}

func (v vaultBins) batches(ctx context.Context) (list []Snapshot, _ error) {
	err := v.read(ctx, func(ctx context.Context, r *repo.Reader) error {
		for _, bin := range v.bins {
			batches, err := v.batchesIn(ctx, r, bin)
			if _, isDamaged := errors.AsType[*repo.DamageError](err); isDamaged {
				bin.Problem = "its deleted files are damaged"
				batches = append(batches, bin.Snapshot)
			} else if err != nil {
				return err
			}
			list = append(list, batches...)
		}
		return nil
	})
	return list, err
}

func (v vaultBins) batchesIn(ctx context.Context, r *repo.Reader, bin VaultSnapshot) (list []Snapshot, _ error) {
	root, err := stored.Open(ctx, r, bin.Root, bin.Path)
	if err != nil {
		return nil, err
	}
	dates, err := root.Subtrees(ctx)
	if err != nil {
		return nil, err
	}
	for _, date := range dates {
		dirs, err := date.Subtrees(ctx)
		if err != nil {
			return list, err
		}
		for _, dir := range dirs {
			if batch, isBatch := describeBatch(v.owner, dir.Root().Name); isBatch {
				v.readable[batch.Origin] = VaultSnapshot{Snapshot: batch, dir: new(dir.Root())}
				list = append(list, batch)
			}
		}
	}
	return list, nil
}

func (v vaultBins) walk(ctx context.Context, origins []btrfs.UUID, r filetree.Range, visit func(btrfs.UUID, batchItem) error) error {
	return v.read(ctx, func(ctx context.Context, reader *repo.Reader) error {
		for _, origin := range origins {
			tree, err := v.open(ctx, reader, origin)
			if err != nil {
				return err
			}
			err = tree.Walk(ctx, r, func(e filetree.Entry) error {
				return visit(origin, batchItem{e.Path, func() (filetree.Entry, error) { return e, nil }})
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}
