package recovery

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// askHeirs sets p.elsewhere. It has the members read their pools only if a share has left for another appliance.
func (svc *Service) askHeirs(ctx context.Context, p *recoveryPlan, table shares.Table) error {
	asked := svc.Now()
	inv := svc.Inventory.Current()
	hasMoved := func(t state.Task) bool { return shares.HasMoved(table.Of(t).Role) }
	if slices.ContainsFunc(p.finder.Shelves, (*restore.Shelf).HasMoved) || slices.ContainsFunc(table.Tasks, hasMoved) {
		svc.Inventory.Expire()
		var err error
		if inv, err = svc.Inventory.Refresh(ctx, peers.AskTimeout); err != nil {
			return fmt.Errorf("ask for the shares that have moved: %w", err)
		}
	}
	p.elsewhere = loss.Elsewhere(inv, asked)
	return nil
}

// hasHeir reports whether the share of a snapshot is known to continue on another appliance.
func (p *recoveryPlan) hasHeir(last model.Snapshot) bool {
	return p.elsewhere.HasHeir(last.ShareID(), last.Position())
}

// hasLostHeir reports whether s had left for another appliance, and is not known to exist there or anywhere else.
func (p *recoveryPlan) hasLostHeir(s *lostShare) bool {
	return slices.ContainsFunc(s.shelves, (*restore.Shelf).HasMoved) && !p.hasHeir(s.chosen)
}
