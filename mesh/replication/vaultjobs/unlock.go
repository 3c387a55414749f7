package vaultjobs

import (
	"context"
	"time"

	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/vault/repo"
)

// Unlock removes the locks of other appliances from a vault, and resumes the upkeep that they have blocked.
func (svc *Service) Unlock(ctx context.Context, v *vaultpool.Vault, dry bool) (repo.Unlocked, error) {
	result, err := v.Unlock(ctx, dry)
	if err != nil || dry {
		return result, err
	}
	for _, lock := range result.Removed {
		svc.Log.Info("lock removed", "vault", v.Name(), "host", lock.Host, "exclusive", lock.Exclusive)
	}
	svc.changeCare(v, func(c *care) { c.failedAt = time.Time{} })
	svc.Vaults.RequestAttention() // the manifest tells a former owner of the takeover
	return result, svc.rescan(ctx)
}
