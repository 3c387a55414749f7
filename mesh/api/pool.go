package api

import (
	"context"
	"errors"
	"fmt"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/env"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/remote"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/internal/view"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// Pools lists the pools of this appliance, of another, or of all.
func (a *API) Pools(ctx context.Context, req control.Where) ([]control.Pool, error) {
	return overMesh(ctx, a, req, remote.Pools, a.LocalPools, markPool)
}

func markPool(p *control.Pool, of string, at time.Time) {
	p.Appliance, p.Self, p.AsOf = of, false, at
}

// LocalPools lists the local pools, including unusable and unreadable ones.
func (a *API) LocalPools(ctx context.Context) ([]control.Pool, error) {
	u, err := state.Read(a.Store, env.ReadUsage)
	list := []control.Pool{}
	a.Engine.Pools.Decide() // label and mode changes trigger no notification
	for _, v := range a.Engine.Pools.Last() {
		if v.State == pools.LeftOut {
			control.NoteSilence(ctx, control.Silence{Appliance: a.Name(), Pool: v.Path, Reason: v.Problem})
			continue
		}
		var replicas []receive.Replica
		v, health, unread := a.svc.InspectPool(ctx, v, func(p *pools.Pool) (err error) {
			replicas, err = p.Replicas.Replicas(ctx)
			return err
		})
		shown := control.Pool{
			Appliance: a.Name(), Self: true, Name: v.Name, State: v.State, Problem: v.Problem, Path: v.Path,
			Replicas: int64(len(replicas)), Warnings: a.svc.Monitor.PoolConditions(v, u.UsesPool(v.UUID), health, unread),
		}
		if !v.UUID.IsZero() {
			shown.UUID = v.UUID.String()
		}
		if health.Total > 0 {
			shown.SizeBytes, shown.FreeBytes, shown.Profile = view.Bytes(health.Total), view.Bytes(health.Free), health.Profile
		}
		if unread != nil {
			shown.State, shown.Problem = control.PoolFailed, pools.Unreadable(v.Name, unread)
		}
		for _, g := range u.Grants {
			if g.Pool == v.UUID {
				shown.ReceivesFrom = append(shown.ReceivesFrom, a.grant(g, pools.UsedBy(replicas, g.Peer.String())))
			}
		}
		list = append(list, shown)
	}
	return list, err
}

// findPool resolves the name, or a unique name prefix, of a local pool.
func (a *API) findPool(ctx context.Context, given string) (pools.View, error) {
	v, err := control.Find("pool", given, a.Engine.Pools.List(), func(v pools.View) string { return v.Name })
	if refusal, ok := errors.AsType[*control.Error](err); ok && refusal.Code == control.CodePoolNotFound {
		return pools.View{}, fail.PoolNotFound(a.Name(), given, a.Engine.Pools.Names(ctx))
	}
	return v, err
}

// Shares lists the shares of this appliance, of another, or of all.
func (a *API) Shares(ctx context.Context, req control.Where) ([]control.Share, error) {
	return overMesh(ctx, a, req, remote.Shares, a.localShares, func(s *control.Share, of string, at time.Time) {
		s.Appliance, s.Self, s.AsOf = of, false, at
	})
}

func (a *API) localShares(ctx context.Context) ([]control.Share, error) {
	if _, err := a.svc.Inventory.Ask(ctx, a.Me); err != nil { // tasks follow renamed shares
		return nil, err
	}
	tasks, err := a.Tasks(ctx, control.TasksRequest{})
	return a.sharesWith(ctx, tasks), err
}

// sharesWith lists the local shares and attaches the matching tasks to each.
func (a *API) sharesWith(ctx context.Context, tasks []control.Task) []control.Share {
	list := []control.Share{}
	a.svc.EachPool(ctx, func(p *pools.Pool) error {
		found, err := p.Shares.Shares(ctx)
		snaps, unread := p.Snapshots.Snapshots(ctx)
		for _, s := range found {
			list = append(list, a.share(p, s, snaps, tasks))
		}
		return errors.Join(err, unread)
	})
	return list
}

func (a *API) share(p *pools.Pool, s btrfs.Share, snaps []btrfs.Snapshot, tasks []control.Task) control.Share {
	its := seq.Filter(tasks, func(t control.Task) bool { return t.Share == s.Name && t.Pool == p.Name })
	shown := control.Share{
		Appliance: a.Name(), Self: true, Name: s.Name, Pool: p.Name, Path: s.Path, Nested: s.Nested,
		WorstLagSeconds: worstLag(its),
		Snapshots:       int64(len(seq.Filter(snaps, func(snap btrfs.Snapshot) bool { return snap.ShareUUID == s.UUID }))),
	}
	if s.Referenced >= 0 {
		shown.ReferencedBytes = &s.Referenced
	}
	for _, t := range its {
		shown.ReplicatesTo = append(shown.ReplicatesTo, control.ShareTarget{
			Appliance: t.Target, Task: t.Name, State: t.State,
		})
	}
	return shown
}

// worstLag returns the largest lag of the enabled tasks, or nil if none is known.
func worstLag(tasks []control.Task) (worst *float64) {
	for _, t := range tasks {
		if t.Enabled && t.LagSeconds != nil && (worst == nil || *t.LagSeconds > *worst) {
			worst = t.LagSeconds
		}
	}
	return worst
}

// AdoptPool takes over a pool that another appliance last used, or accepts a replacement disk for
// a lost pool.
func (a *API) AdoptPool(ctx context.Context, req control.AdoptPool) (control.PoolAdoption, error) {
	a.Engine.Pools.Decide()
	v, err := a.findPool(ctx, req.Pool)
	if err != nil {
		return control.PoolAdoption{}, err
	}
	disk, found := a.Engine.Pools.Instead(v)
	done := control.PoolAdoption{
		Pool: control.Pool{Appliance: a.Name(), Self: true, Name: v.Name, Path: disk.Path, UUID: disk.UUID.String()},
	}
	if !found || v.State == control.PoolReadOnly {
		return done, &pools.Error{View: v}
	}
	if v.State == control.PoolOpen {
		done.Unchanged = true
		return done, nil
	}
	if !req.DryRun {
		if err := a.Engine.Pools.TakeOver(pools.Place{Name: v.Name, Path: disk.Path}); err != nil {
			return done, &pools.Error{View: v.Failed(err.Error())}
		}
	}
	plan := &control.Plan{
		Would: fmt.Sprintf("use the disk at %s as pool %s", disk.Path, v.Name),
		Facts: []control.Fact{{Name: "disk", Text: a.describeDisk(disk)}},
	}
	if v.UUID != disk.UUID {
		plan.Facts = append(plan.Facts, control.Fact{
			Name: "instead of", Text: fmt.Sprintf("%s, which would no longer be pool %s", v.UUID, v.Name),
		})
	}
	err = a.svc.Change(req.DryRun, func(tx *state.Tx) error {
		moved, err := a.rebindPool(tx, v.Name, disk.UUID)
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
	event.PoolAdopted(v.Name, disk.UUID).Publish(a.Log)
	a.Engine.Pools.Scan(ctx)
	return done, nil
}

func (a *API) describeDisk(disk btrfs.Mount) string {
	owner, err := certs.ParseID(disk.Owner)
	switch {
	case err == nil && owner != a.Me:
		return disk.UUID.String() + ", last used by the appliance " + owner.Short() + ", which must stop using it; its data is kept"
	case disk.Used:
		return disk.UUID.String() + ", which contains btrmesh data; the data is kept"
	}
	return disk.UUID.String() + ", which contains no btrmesh data"
}

// rebindPool points the tasks and grants of the named pool at file system id. It returns a
// description of each one that changed.
func (a *API) rebindPool(tx *state.Tx, name string, id btrfs.UUID) (moved []control.Fact, err error) {
	tasks, err := tx.Tasks()
	for _, t := range tasks {
		if t.PoolName == name && t.Pool != id {
			t.Pool = id
			err = errors.Join(err, tx.PutTask(t))
			moved = append(moved, control.Fact{
				Name: "task",
				Text: shell.Command(
					"%s would send from it; to restore %s from %s, run: sudo btrmesh task restore %s --as %s",
					t.Name, t.Share, a.Peers.NameOf(t.Target), t.Name, t.Share),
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
				Name: "grant", Text: a.Peers.NameOf(g.Peer) + " keeps its access and will send all data again",
			})
		}
	}
	return moved, err
}
