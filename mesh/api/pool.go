package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/pooladmin"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/replication/places"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Pools lists the pools of this appliance, of another, or of all.
func (a *API) Pools(ctx context.Context, req control.Where) ([]control.Pool, error) {
	return overMesh(ctx, a, req, places.Pools, a.LocalPools, markPool)
}

func markPool(p *control.Pool, of string, at time.Time) {
	p.Appliance, p.Self, p.AsOf = of, false, at
}

// LocalPools lists the local pools, including unusable and unreadable ones.
func (a *API) LocalPools(ctx context.Context) ([]control.Pool, error) {
	u, err := state.Read(a.Store, inventory.ReadUsage)
	list := []control.Pool{}
	a.Engine.Pools.Decide() // label and mode changes trigger no notification
	for _, v := range a.Engine.Pools.Last() {
		if v.State == pools.LeftOut {
			problem.NoteSilence(ctx, problem.Silence{Appliance: a.Name(), Pool: v.Path, Reason: phrase.Of(v.Problem), Hint: hint.First(v.Hints...)})
			continue
		}
		var replicas []pools.Stock
		v, health, unread := a.Engine.Pools.Inspect(ctx, v, func(p *pools.Pool) (err error) {
			replicas, err = p.Stocks(ctx)
			return err
		})
		shown := control.Pool{
			Appliance: a.Name(), Self: true, Name: v.Name, State: v.State, Problem: v.Problem, Path: v.Path,
			Replicas: int64(len(replicas)), Warnings: a.svc.Warnings.PoolConditions(v, u, health, unread),
		}
		if !v.UUID.IsZero() {
			shown.UUID = v.UUID.String()
		}
		if health.Total > 0 {
			shown.SizeBytes, shown.FreeBytes, shown.Profile = apiview.Bytes(health.Total), apiview.Bytes(health.Free), health.EffectiveProfile()
			err = errors.Join(err, a.addForecast(&shown, v.UUID, btrfs.Space{Total: health.Total, Free: health.Free}))
		}
		if unread != nil {
			shown.State, shown.Problem = control.PoolFailed, pools.Unreadable(v.Name, unread)
		}
		err = errors.Join(err, a.addGrants(&shown, seq.Filter(u.Grants, func(g state.Grant) bool { return g.Pool == v.UUID }), replicas))
		list = append(list, shown)
	}
	return list, err
}

// findPool resolves the name, or a unique name prefix, of a local pool.
func (a *API) findPool(ctx context.Context, given string) (pools.View, error) {
	v, err := problem.Find("pool", given, a.Engine.Pools.List(), func(v pools.View) string { return v.Name })
	if refusal, ok := errors.AsType[*problem.Error](err); ok && refusal.Code == problem.CodePoolNotFound {
		return pools.View{}, fail.PoolNotFound(a.Name(), given, a.Engine.Pools.Names(ctx))
	}
	return v, err
}

// Shares lists the shares of this appliance, of another, or of all.
func (a *API) Shares(ctx context.Context, req control.Where) ([]control.Share, error) {
	return overMesh(ctx, a, req, places.Shares, a.localShares, markShare)
}

func markShare(s *control.Share, of string, at time.Time) {
	s.Appliance, s.Self, s.AsOf = of, false, at
}

func (a *API) localShares(ctx context.Context) ([]control.Share, error) {
	if _, err := a.svc.Inventory.Ask(ctx, a.Me); err != nil { // tasks follow renamed shares
		return nil, err
	}
	tasks, err := a.Tasks(ctx, control.TasksRequest{})
	if err != nil {
		return nil, err
	}
	shares := a.sharesWith(ctx, tasks)
	for _, v := range a.Engine.Pools.List() {
		if len(shares) == 0 && v.IsOpen() && !v.There.Top {
			problem.NoteSilence(ctx, problem.Silence{Appliance: a.Name(), Pool: v.Name, Reason: phrase.Of(v.PartlyMounted())})
		}
	}
	return shares, nil
}

// sharesWith lists the local shares and attaches the matching tasks to each. The root and the state of btrmesh's own
// container are no shares, unless they have a task.
func (a *API) sharesWith(ctx context.Context, tasks []control.Task) []control.Share {
	showsRoot, err := container.RootMatcher()
	if err != nil {
		a.Log.Warn("root of the container not located", "err", err)
	}
	list := []control.Share{}
	gaps := a.Engine.Pools.Each(ctx, func(p *pools.Pool) error {
		found, err := p.Shares.Shares(ctx)
		snaps, unread := p.Snapshots.Snapshots(ctx)
		snapshots := map[btrfs.UUID]int64{}
		for _, snap := range snaps {
			snapshots[snap.ShareUUID]++
		}
		tasksOf := map[string][]control.Task{}
		for _, t := range tasks {
			if t.Pool == p.Name {
				tasksOf[t.Share] = append(tasksOf[t.Share], t)
			}
		}
		archives, unopened := copiedArchives(ctx, p, found, tasksOf)
		found = slices.Concat(found, archives)
		slices.SortStableFunc(found, func(a, b btrfs.Share) int { return cmp.Compare(a.Name, b.Name) })
		for _, s := range found {
			isOfContainer := showsRoot(s.Path) || a.svc.Warnings.Keys.IsStateVolume(s.UUID)
			if !isOfContainer || len(tasksOf[s.Name]) > 0 {
				list = append(list, a.share(p, s, snapshots[s.UUID], tasksOf[s.Name]))
			}
		}
		return errors.Join(err, unread, unopened)
	})
	for _, gap := range gaps {
		problem.NoteSilence(ctx, problem.Silence{Appliance: a.Name(), Pool: gap.Pool, Reason: phrase.Of(gap.Reason)})
	}
	return list
}

// copiedArchives returns the read-only subvolumes that have an enabled task. A pool does not list those among its shares.
func copiedArchives(ctx context.Context, p *pools.Pool, listed []btrfs.Share, tasksOf map[string][]control.Task) ([]btrfs.Share, error) {
	unlisted := maps.Clone(tasksOf)
	for _, s := range listed {
		delete(unlisted, s.Name)
	}
	var archives []btrfs.Share
	for name, its := range unlisted {
		if !slices.ContainsFunc(its, func(t control.Task) bool { return t.Enabled && !t.Relay }) {
			continue
		}
		s, err := p.Share(ctx, name)
		if shares.IsGone(err) || errors.Is(err, fs.ErrInvalid) {
			continue
		}
		if err != nil {
			return archives, err
		}
		if s.ReadOnly && s.Name == name {
			archives = append(archives, s)
		}
	}
	return archives, nil
}

func (a *API) share(p *pools.Pool, s btrfs.Share, snapshots int64, its []control.Task) control.Share {
	shown := control.Share{
		Appliance: a.Name(), Self: true, Name: s.Name, Pool: p.Name, Path: s.Path, Nested: s.Nested,
		WorstLagSeconds: worstLag(its), Snapshots: snapshots, System: s.System, LeftOut: a.svc.Inventory.IsExcluded(s.UUID),
	}
	if s.Referenced >= 0 {
		shown.ReferencedBytes = &s.Referenced
	}
	for _, t := range its {
		shown.ReplicatesTo = append(shown.ReplicatesTo, control.ShareTarget{
			Appliance: cmp.Or(t.Target, "(local only)"), Pool: t.TargetPool, Task: t.Name, State: t.State, Health: t.Health,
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
	pool, err := a.poolToAdopt(ctx, req.Pool)
	if err != nil {
		return control.PoolAdoption{}, err
	}
	if req.Copied {
		return a.continueCopies(ctx, pool, req)
	}
	adoption, err := a.svc.Storage.Adopt(ctx, pool, req.DryRun)
	if err != nil {
		return control.PoolAdoption{}, err
	}
	done := a.describeAdoption(pool, adoption)
	if req.DryRun && !adoption.Unchanged {
		done.Plan = req.Would("use the disk at %s as pool %s", adoption.Disk.Path, pool.Name)
		done.Plan.Facts = a.adoptionFacts(pool, adoption)
	}
	return done, nil
}

// poolToAdopt is like findPool, and also knows a backup disk in whose place another with its label is mounted.
func (a *API) poolToAdopt(ctx context.Context, given string) (pools.View, error) {
	if lost, found := a.Engine.Pools.Superseded(given); found {
		return lost, nil
	}
	return a.findPool(ctx, given)
}

func (a *API) describeAdoption(pool pools.View, adoption pooladmin.Adoption) control.PoolAdoption {
	disk := adoption.Disk
	return control.PoolAdoption{
		Appliance: a.Name(), Self: true, Name: pool.Name, Path: disk.Path, UUID: disk.UUID.String(),
		Unchanged: adoption.Unchanged,
	}
}

func (a *API) adoptionFacts(pool pools.View, adoption pooladmin.Adoption) []control.Fact {
	facts := []control.Fact{{Name: "disk", Text: phrase.Of(a.describeDisk(adoption.Disk))}}
	if pool.UUID != adoption.Disk.UUID {
		replaced := fmt.Sprintf("%s, which would no longer be pool %s", pool.UUID, pool.Name)
		facts = append(facts, control.Fact{Name: "instead of", Text: phrase.Of(replaced)})
	}
	sending := seq.Filter(adoption.Tasks, func(t state.Task) bool { return t.Phase != task.Archived })
	outline := sharetree.InPool(sending, func(t state.Task) string { return t.Share })
	for i, t := range sending {
		text := phrase.Sprintf("%s would send from it%s", t.Name,
			hint.Restore.For(t.Name).With("--as", t.Share).After("; to restore "+t.Share+" from "+a.Peers.NameOf(t.Target)+", run: "))
		if outline.Of(i).Parent() != nil {
			text = phrase.Sprintf("%s would send from it; %s is restored with the share that contains it", t.Name, t.Share)
		}
		facts = append(facts, control.Fact{Name: "task", Text: text})
	}
	if len(adoption.Tasks) > 0 {
		facts = append(facts,
			control.HintFact("next", step.Recover().Intro("to restore all shares")),
			control.HintFact("or", step.AdoptCopies(pool.Name).Intro("if you have copied them to this disk")))
	}
	for _, t := range adoption.Inbound {
		facts = append(facts, control.Fact{Name: "task", Text: phrase.Sprintf("%s would send all data to it again", t.Name)})
	}
	for _, g := range adoption.Grants {
		text := a.Peers.NameOf(g.Peer) + " keeps its access and will send all data again"
		if g.IsForAll() {
			text = "all members keep their access and will send all data again"
		}
		facts = append(facts, control.Fact{Name: "grant", Text: phrase.Of(text)})
	}
	return facts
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
