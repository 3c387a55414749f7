package storage

import (
	"context"
	"errors"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// Adopt takes over a pool that another appliance last used, or accepts a replacement disk for
// a lost pool.
func (svc *Service) Adopt(ctx context.Context, v pools.View, req control.Dry) (control.PoolAdoption, error) {
	disk, found := svc.Pools.Instead(v)
	done := control.PoolAdoption{
		Pool: control.Pool{Appliance: svc.Name(), Self: true, Name: v.Name, Path: disk.Path, UUID: disk.UUID.String()},
	}
	if !found || v.State == control.PoolReadOnly {
		return done, &pools.Error{View: v}
	}
	if v.State == control.PoolOpen {
		done.Unchanged = true
		return done, nil
	}
	if !req.DryRun {
		if err := svc.Pools.TakeOver(pools.Place{Name: v.Name, Path: disk.Path}); err != nil {
			return done, &pools.Error{View: v.Failed(err.Error())}
		}
	}
	plan := &control.Plan{
		Would: fmt.Sprintf("use the disk at %s as pool %s", disk.Path, v.Name),
		Facts: []control.Fact{{Name: "disk", Text: svc.describeDisk(disk)}},
	}
	if v.UUID != disk.UUID {
		plan.Facts = append(plan.Facts, control.Fact{
			Name: "instead of", Text: fmt.Sprintf("%s, which would no longer be pool %s", v.UUID, v.Name),
		})
	}
	err := svc.Store.Change(req.DryRun, func(tx *state.Tx) error {
		moved, err := svc.rebindPool(tx, v.Name, disk.UUID)
		plan.Facts = append(plan.Facts, moved...)
		return err
	})
	if err != nil {
		return done, err
	}
	if req.DryRun {
		done.Plan = plan
		return done, nil
	}
	event.PoolAdopted(v.Name, disk.UUID).Publish(svc.Log)
	svc.Pools.Scan(ctx)
	return done, nil
}

func (svc *Service) describeDisk(disk btrfs.Mount) string {
	owner, err := certs.ParseID(disk.Owner)
	switch {
	case err == nil && owner != svc.Me:
		return disk.UUID.String() + ", last used by the appliance " + owner.Short() + ", which must stop using it; its data is kept"
	case disk.Used:
		return disk.UUID.String() + ", which contains btrmesh data; the data is kept"
	}
	return disk.UUID.String() + ", which contains no btrmesh data"
}

// rebindPool points the tasks and grants of the named pool at file system id. It returns a
// description of each one that changed.
func (svc *Service) rebindPool(tx *state.Tx, name string, id btrfs.UUID) (moved []control.Fact, err error) {
	tasks, err := tx.Tasks()
	for _, t := range tasks {
		if t.PoolName == name && t.Pool != id {
			t.Pool = id
			err = errors.Join(err, tx.PutTask(t))
			moved = append(moved, control.Fact{
				Name: "task",
				Text: shell.Command(
					"%s would send from it; to restore %s from %s, run: sudo btrmesh task restore %s --as %s",
					t.Name, t.Share, svc.Peers.NameOf(t.Target), t.Name, t.Share),
			})
		}
	}
	grants, grantsErr := tx.Grants()
	err = errors.Join(err, grantsErr)
	for _, g := range grants {
		if g.PoolName == name && g.Pool != id {
			err = errors.Join(err, tx.DeleteGrant(g.Peer, g.Pool))
			g.Pool = id
			err = errors.Join(err, tx.PutGrant(g))
			moved = append(moved, control.Fact{
				Name: "grant", Text: svc.Peers.NameOf(g.Peer) + " keeps its access and will send all data again",
			})
		}
	}
	return moved, err
}
