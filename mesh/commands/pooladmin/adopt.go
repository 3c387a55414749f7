package pooladmin

import (
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// Adoption is the result of Adopt.
type Adoption struct {
	Disk      btrfs.Mount
	Unchanged bool          // the pool was already usable, also for the local tasks that send to it
	Tasks     []state.Task  // that now send from the disk instead of a lost one
	Inbound   []state.Task  // of this appliance, that now send to the disk instead of a lost one
	Grants    []state.Grant // that now apply to the disk
}

// Adopt takes over a pool that another appliance last used, or accepts a replacement disk for
// a lost pool.
func (svc *Service) Adopt(ctx context.Context, v pools.View, dry bool) (Adoption, error) {
	disk, found := svc.Pools.Instead(v)
	if !found || v.IsReadOnly() || v.There.ReadOnly {
		return Adoption{}, &pools.Error{View: v}
	}
	inbound, err := svc.tasksToFormerDisk(v.Name, disk.UUID)
	if err != nil {
		return Adoption{}, err
	}
	if v.IsOpen() && len(inbound) == 0 {
		return Adoption{Disk: disk, Unchanged: true}, nil
	}
	if !dry {
		if err := svc.Pools.TakeOver(pools.Place{Name: v.Name, Path: disk.Path}); err != nil {
			return Adoption{}, &pools.Error{View: v.Failed(err.Error())}
		}
	}
	adoption := Adoption{Disk: disk, Inbound: inbound}
	err = svc.Store.Change(dry, func(tx *state.Tx) (err error) {
		if adoption.Tasks, err = tasks.MovePool(tx, v.Name, disk.UUID); err != nil {
			return err
		}
		adoption.Grants, err = moveGrants(tx, v.Name, disk.UUID)
		return err
	})
	if err != nil {
		return Adoption{}, err
	}
	if !dry {
		event.PoolAdopted(v.Name, disk.UUID).Publish(svc.Log)
		svc.Pools.Scan(ctx)
		svc.Source.NoticeDisks(svc.Me, []wire.PoolInfo{{Name: v.Name, UUID: disk.UUID}})
		if len(inbound) > 0 { // the disk had a numbered name until the tasks expected it
			svc.Pools.Scan(ctx)
		}
	}
	return adoption, nil
}

// tasksToFormerDisk returns the tasks that send to the named local pool, but expect another file system than disk.
func (svc *Service) tasksToFormerDisk(pool string, disk btrfs.UUID) ([]state.Task, error) {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	return seq.Filter(all, func(t state.Task) bool {
		sendsHere := t.Target == svc.Me && t.TargetPool == pool && t.Phase != task.Archived
		expectsAnother := !t.TargetDisk.IsZero() && t.TargetDisk != disk
		return sendsHere && expectsAnother
	}), nil
}

// moveGrants points the grants of the named pool at another file system, and returns those that changed.
func moveGrants(tx *state.Tx, pool string, disk btrfs.UUID) ([]state.Grant, error) {
	all, err := tx.Grants()
	if err != nil {
		return nil, fmt.Errorf("read grants: %w", err)
	}
	moved := seq.Filter(all, func(g state.Grant) bool { return g.PoolName == pool && g.Pool != disk })
	for i, g := range moved {
		if err := tx.DeleteGrant(g.Peer, g.Pool); err != nil {
			return nil, err
		}
		moved[i].Pool = disk
		if err := tx.PutGrant(moved[i]); err != nil {
			return nil, err
		}
	}
	return moved, nil
}
