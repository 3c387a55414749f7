package recovery

import (
	"context"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/replication/vaultpool"
)

// noteNeighbours looks at the other vaults on the disk of a vault that p recovers from. The owner may have started one
// after a reinstallation, and now hold the wrong sheet.
func (svc *Service) noteNeighbours(ctx context.Context, p *recoveryPlan, vault string, at vaultpool.Location) {
	inherited := seq.Filter(p.finder.Shelves, func(s *restore.Shelf) bool {
		return s.Copy.PoolName == model.VaultPool(vault) && s.Copy.Inherited
	})
	if len(inherited) == 0 {
		return
	}
	neighbours, err := svc.VaultJobs.Neighbours(ctx, at)
	if err != nil {
		p.note(finding.Of(finding.NeighboursUnread{Vault: vault, Problem: phrase.Cause(err)}))
	}
	newest := p.lastTakenIn(inherited)
	for _, other := range neighbours {
		if other.IsForeign() && !other.Exterior.IsRestics && other.Exterior.WrittenAt.After(newest) {
			p.note(finding.Of(finding.NewerVault{Vault: vault, Path: other.Dir}))
		}
	}
}

func (p *recoveryPlan) lastTakenIn(shelves []*restore.Shelf) (last time.Time) {
	for _, s := range shelves {
		for _, snap := range p.finder.Records(s) {
			if snap.Taken.After(last) {
				last = snap.Taken
			}
		}
	}
	return last
}
