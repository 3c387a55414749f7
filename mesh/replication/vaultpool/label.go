package vaultpool

import (
	"cmp"
	"context"
	"encoding/json"

	"btrmesh/btrfs"
	"btrmesh/files/ondisk"
	"btrmesh/vault/backend"
)

// saveLabel updates the ondisk.Label of a vault in a directory. A vault that no share is copied to needs none.
func (v *Vault) saveLabel(ctx context.Context, setup Setup) error {
	var shares []btrfs.UUID
	for _, t := range setup.Tasks {
		if t.Target == v.set.Me && t.TargetPool == v.PoolName() {
			shares = append(shares, cmp.Or(t.ID, t.Share.Subvolume))
		}
	}
	if len(shares) == 0 {
		return nil
	}
	content, err := json.Marshal(ondisk.NewLabel(v.State().ID, v.set.Name(), shares))
	if err != nil {
		return err
	}
	return v.InDirectory(ctx, func(path string) error { return backend.NewDir(path).SetLabel(ctx, content) })
}
