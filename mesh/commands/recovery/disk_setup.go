package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
)

// SaveSetups keeps the tasks and policies of this appliance on its btrfs backup disks, for its successor.
// It touches a disk only after they have changed.
func (svc *Service) SaveSetups(ctx context.Context) error {
	var failures []error
	tasks := svc.Inventory.ReportOf(svc.Me).Tasks
	for _, v := range svc.Pools.List() {
		sendsThere := func(t inventory.Task) bool { return t.Target == svc.Me && t.TargetPool == v.Name && t.Kind.OfShare() }
		if v.IsOpen() && slices.ContainsFunc(tasks, sendsThere) {
			failures = append(failures, svc.SaveSetup(ctx, v.Name))
		}
	}
	return errors.Join(failures...)
}

// SaveSetup is like SaveSetups for one pool. It does nothing for a vault, whose runs save the setup.
func (svc *Service) SaveSetup(ctx context.Context, pool string) error {
	v, isPool := svc.Pools.Named(pool)
	if !isPool {
		return nil
	}
	done, err := svc.saving.Take(ctx, v.UUID)
	if err != nil {
		return err
	}
	defer done()
	setup, err := svc.VaultJobs.Setup(pool)
	if err != nil {
		return err
	}
	text, err := places.EncodeSetup(setup, pool)
	if err != nil {
		return fmt.Errorf("encode the setup: %w", err)
	}
	if saved, _ := svc.setups.Load(v.UUID); saved == string(text) {
		return nil
	}
	disk, leave, err := svc.Pools.Writable(ctx, v.UUID, v.Name)
	if err != nil {
		return err
	}
	defer leave()
	if err := svc.Catalog.In(disk).NoteSetup(svc.Me, text); err != nil {
		return fmt.Errorf("save the setup in pool %s: %w", pool, err)
	}
	svc.setups.Store(v.UUID, string(text))
	return nil
}

// inheritSetup learns the tasks and policies of the appliance that sent a replica to its own disk.
func (svc *Service) inheritSetup(disk *pools.Pool, r inventory.Replica) error {
	sender, err := certs.ParseID(r.Newest().Source)
	if err != nil {
		sender = r.ID.Source
	}
	setup := svc.Holders.InheritedSetup(disk, sender)
	if len(setup.Tasks) == 0 || sender == svc.Me {
		return nil
	}
	return svc.Inventory.Inherit(sender, setup.Tasks, setup.Policies)
}
