package api

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/pools"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Pools lists the pools of this appliance, of another, or of all.
func (a *API) Pools(ctx context.Context, req control.Where) ([]control.Pool, error) {
	return overMesh(ctx, a, req, sectionPools, a.LocalPools, markPool)
}

func markPool(p *control.Pool, of string, at time.Time) {
	p.Appliance, p.Self, p.AsOf = of, false, at
}

// infoOf asks a peer how it is, with an error in an operator's words.
func (a *API) infoOf(ctx context.Context, p state.Peer) (info wire.Info, err error) {
	if p.ID == a.Me {
		return a.infoFor(ctx, a.Me)
	}
	err = a.askPeer(ctx, p, func(ctx context.Context) (err error) {
		info, err = a.Peers.Info(ctx, p.ID)
		return err
	})
	return info, err
}

func (a *API) use(ctx context.Context, id btrfs.UUID, name string) (*pools.Pool, func(), error) {
	return a.Engine.Pools.Use(ctx, a.Engine.Pools.Of(id, name), func(error) {})
}

// eachPool calls do for every pool here. One that cannot be used, or with which do
// fails, hides no other: the answer made under ctx names it.
func (a *API) eachPool(ctx context.Context, do func(*pools.Pool) error) {
	for _, v := range a.Engine.Pools.List() {
		p, leave, err := a.Engine.Pools.Look(ctx, v)
		if err == nil {
			if err = do(p); err != nil {
				err = errors.New(pools.Unreadable(v.Name, err))
			}
			leave()
		}
		if err != nil {
			control.NoteSilence(ctx, control.Silence{Appliance: a.Name(), Pool: v.Name, Reason: err.Error()})
		}
	}
}

// look returns where a pool stands now, what btrfs knows of it, and why something in it
// cannot be read. If it can be used, also may look for more.
func (a *API) look(ctx context.Context, v pools.View, also func(*pools.Pool) error) (pools.View, btrfs.Health, error) {
	p, leave, absent := a.Engine.Pools.Look(ctx, v)
	if now, ok := errors.AsType[*pools.Error](absent); ok {
		v = now.View
	}
	if absent != nil {
		return v, btrfs.Health{}, nil
	}
	defer leave()
	health, err := p.Health()
	return v, health, errors.Join(err, also(p))
}

// LocalPools lists the pools here, those too that cannot be used or read.
func (a *API) LocalPools(ctx context.Context) ([]control.Pool, error) {
	u, err := state.Read(a.Store, usesOf)
	list := []control.Pool{}
	a.Engine.Pools.Decide() // nobody tells of a new label, or of a mode
	for _, v := range a.Engine.Pools.Last() {
		if v.State == pools.LeftOut {
			control.NoteSilence(ctx, control.Silence{Appliance: a.Name(), Pool: v.Path, Reason: v.Problem})
			continue
		}
		var replicas []receive.Replica
		v, health, unread := a.look(ctx, v, func(p *pools.Pool) (err error) {
			replicas, err = p.Replicas.Replicas(ctx)
			return err
		})
		shown := control.Pool{
			Appliance: a.Name(), Self: true, Name: v.Name, State: v.State, Problem: v.Problem, Path: v.Path,
			Replicas: int64(len(replicas)), Warnings: a.wrongWith(v, u.ofPool(v.UUID), health, unread),
		}
		if !v.UUID.IsZero() {
			shown.UUID = v.UUID.String()
		}
		if health.Total > 0 {
			shown.SizeBytes, shown.FreeBytes, shown.Profile = bytesOf(health.Total), bytesOf(health.Free), health.Profile
		}
		if unread != nil {
			shown.State, shown.Problem = control.PoolFailed, pools.Unreadable(v.Name, unread)
		}
		for _, g := range u.grants {
			if g.Pool == v.UUID {
				shown.ReceivesFrom = append(shown.ReceivesFrom, a.grant(g, pools.UsedBy(replicas, g.Peer.String())))
			}
		}
		list = append(list, shown)
	}
	return list, err
}

func bytesOf(n uint64) *int64 { return new(int64(min(n, 1<<62))) }

// unlessZero is nil for 0, which is none.
func unlessZero(n uint64) *int64 {
	if n == 0 {
		return nil
	}
	return bytesOf(n)
}

// findPool returns the pool of this appliance that a name or a unique prefix of one
// means.
func (a *API) findPool(ctx context.Context, given string) (pools.View, error) {
	v, err := control.Find("pool", given, a.Engine.Pools.List(), func(v pools.View) string { return v.Name })
	if no, ok := errors.AsType[*control.Error](err); ok && no.Code == control.CodePoolNotFound {
		return pools.View{}, control.Fail(control.CodePoolNotFound, "target", a.Name(), "pool", given, "pools", a.Engine.Pools.Names(ctx))
	}
	return v, err
}

// Shares lists the shares of this appliance, of another, or of all.
func (a *API) Shares(ctx context.Context, req control.Where) ([]control.Share, error) {
	return overMesh(ctx, a, req, sectionShares, a.localShares, func(s *control.Share, of string, at time.Time) {
		s.Appliance, s.Self, s.AsOf = of, false, at
	})
}

func (a *API) localShares(ctx context.Context) ([]control.Share, error) {
	tasks, err := a.Tasks(ctx, control.TasksRequest{})
	return a.sharesWith(ctx, tasks), err
}

// sharesWith lists the shares of this appliance with those of all tasks that are theirs. A task
// whose share was renamed gets the new name, which it keeps from its next run on.
func (a *API) sharesWith(ctx context.Context, tasks []control.Task) []control.Share {
	list := []control.Share{}
	a.eachPool(ctx, func(p *pools.Pool) error {
		found, err := p.Shares.Shares(ctx)
		snaps, unread := p.Snapshots.Snapshots(ctx)
		for i, t := range tasks {
			if t.Pool == p.Name {
				tasks[i].Share = nowCalled(t.Share, t.ShareUUID, found)
			}
		}
		for _, s := range found {
			list = append(list, a.share(p, s, snaps, tasks))
		}
		return errors.Join(err, unread)
	})
	return list
}

// nowCalled is the name of the share that a task knows by name and id, see locate in mesh: one
// that was made from another, as by a rollback, has taken its place and is meant by the name.
func nowCalled(name string, id btrfs.UUID, all []btrfs.Share) string {
	named := slices.IndexFunc(all, func(s btrfs.Share) bool { return s.Name == name })
	same := slices.IndexFunc(all, func(s btrfs.Share) bool { return s.UUID == id && !id.IsZero() })
	if same < 0 || named >= 0 && !all[named].MadeFrom.IsZero() {
		return name
	}
	return all[same].Name
}

func (a *API) share(p *pools.Pool, s btrfs.Share, snaps []btrfs.Snapshot, tasks []control.Task) control.Share {
	its := keep(tasks, func(t control.Task) bool { return t.Share == s.Name && t.Pool == p.Name })
	shown := control.Share{
		Appliance: a.Name(), Self: true, Name: s.Name, Pool: p.Name, Path: s.Path, Nested: s.Nested, WorstLagSeconds: worstLag(its),
		Snapshots: int64(len(keep(snaps, func(snap btrfs.Snapshot) bool { return snap.ShareUUID == s.UUID }))),
	}
	if s.Referenced >= 0 {
		shown.ReferencedBytes = &s.Referenced
	}
	for _, t := range its {
		shown.ReplicatesTo = append(shown.ReplicatesTo, control.ShareTarget{Appliance: t.Target, Task: t.Name, State: t.State})
	}
	return shown
}

// worstLag is that of the enabled tasks; nil: it is not known.
func worstLag(tasks []control.Task) (worst *float64) {
	for _, t := range tasks {
		if t.Enabled && t.LagSeconds != nil && (worst == nil || *t.LagSeconds > *worst) {
			worst = t.LagSeconds
		}
	}
	return worst
}

// AdoptPool uses a pool here that another appliance used last, or a disk in place of
// one that is no more.
func (a *API) AdoptPool(ctx context.Context, req control.AdoptPool) (control.PoolAdoption, error) {
	a.Engine.Pools.Decide()
	v, err := a.findPool(ctx, req.Pool)
	if err != nil {
		return control.PoolAdoption{}, err
	}
	disk, found := a.Engine.Pools.Instead(v)
	done := control.PoolAdoption{Pool: control.Pool{Appliance: a.Name(), Self: true, Name: v.Name, Path: disk.Path, UUID: disk.UUID.String()}}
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
	plan := &control.Plan{Would: fmt.Sprintf("use the disk at %s as pool %s", disk.Path, v.Name), Facts: []control.Fact{{Name: "disk", Text: a.described(disk)}}}
	if v.UUID != disk.UUID {
		plan.Facts = append(plan.Facts, control.Fact{Name: "instead of", Text: fmt.Sprintf("%s, which would no longer be pool %s", v.UUID, v.Name)})
	}
	err = a.change(req.DryRun, func(tx *state.Tx) error {
		moved, err := a.mean(tx, v.Name, disk.UUID)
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
	a.Log.Info("pool adopted", "event", "pool.adopted", "pool", v.Name, "uuid", disk.UUID)
	a.Engine.Pools.Scan(ctx)
	return done, nil
}

func (a *API) described(disk btrfs.Mount) string {
	owner, err := certs.ParseID(disk.Owner)
	switch {
	case err == nil && owner != a.Me:
		return disk.UUID.String() + ", last used by the appliance " + owner.Short() + ", which must not use it any more; what is in it stays"
	case disk.Used:
		return disk.UUID.String() + ", in which btrmesh has kept something; that stays"
	}
	return disk.UUID.String() + ", in which btrmesh has kept nothing"
}

// mean makes the file system id the one that tasks and grants mean by the name of a
// pool, and says for which that is another one than before.
func (a *API) mean(tx *state.Tx, name string, id btrfs.UUID) (moved []control.Fact, err error) {
	tasks, err := tx.Tasks()
	for _, t := range tasks {
		if t.PoolName == name && t.Pool != id {
			t.Pool = id
			err = errors.Join(err, tx.PutTask(t))
			moved = append(moved, control.Fact{Name: "task", Text: shell.Command("%s would send from it; what %s has of %s comes back with: sudo btrmesh task restore %s --as %s", t.Name, a.Peers.NameOf(t.Target), t.Share, t.Name, t.Share)})
		}
	}
	grants, grantsErr := tx.Grants()
	err = errors.Join(err, grantsErr)
	for _, g := range grants {
		if g.PoolName == name && g.Pool != id {
			err = errors.Join(err, tx.DeleteGrant(g.Peer, g.Pool))
			g.Pool = id
			err = errors.Join(err, tx.PutGrant(g))
			moved = append(moved, control.Fact{Name: "grant", Text: a.Peers.NameOf(g.Peer) + " may write into it, and sends everything anew"})
		}
	}
	return moved, err
}
