package files

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/browse"
	"btrmesh/internal/shell"
	"btrmesh/internal/stall"
	"btrmesh/mesh/replication/guard"
)

// Casualty is a share that has lost most of its files during an incident, but too few for an alarm.
type Casualty struct {
	PoolUUID    btrfs.UUID
	Pool, Share string
	model.Loss
	Err error // why the share could not be compared; Loss is then zero
}

// Casualties returns the casualties of the present incident on this appliance, according to the last reports.
func (svc *Service) Casualties(ctx context.Context) (found []Casualty, err error) {
	incident := guard.IncidentOf(svc.Inventory.Current(), svc.Me)
	if incident.Raised.IsZero() {
		return nil, nil
	}
	err = svc.Browse(ctx, func(b *browse.Browser) error {
		for _, t := range incident.Unalarmed {
			losses, err := b.Losses(stall.Patient(ctx), shell.EscapePath(t.PoolName+":"+t.ShareName), incident.Start())
			if loss, isHit := incident.SmallLoss(losses); isHit || err != nil {
				found = append(found, Casualty{PoolUUID: t.Pool, Pool: t.PoolName, Share: t.ShareName, Loss: loss, Err: err})
			}
		}
		return nil
	})
	return found, err
}
