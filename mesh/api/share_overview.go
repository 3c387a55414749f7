package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
)

// overviews holds shares by their addresses.
type overviews map[string]*control.ShareOverview

// ShareOverviews lists the shares of this appliance, including deleted ones that have a task, and then the replicas
// that it holds. It reads the local pools but asks no other appliance.
func (a *API) ShareOverviews(ctx context.Context, _ control.None) ([]control.ShareOverview, error) {
	if _, err := a.svc.Inventory.Ask(ctx, a.Me); err != nil {
		return nil, err
	}
	replicas, err := a.listReplicas(ctx)
	if err != nil {
		return nil, err
	}
	current, err := a.svc.View.Tasks()
	if err != nil {
		return nil, err
	}
	archived, err := a.svc.View.ArchivedTasks()
	if err != nil {
		return nil, err
	}
	tree := sharetree.Of(a.svc.Inventory.Current())
	all := overviews{}
	replicaAddresses := map[string]string{} // by the POOL:SHARE of a task that forwards the replica
	for _, r := range replicas {
		all[r.Address] = a.replicaOverview(r, tree)
		replicaAddresses[r.Pool.Name+":"+r.Name] = r.Address
	}
	for _, t := range slices.Concat(current, archived) {
		sent, isRelay := all[replicaAddresses[t.Pool+":"+t.Share]]
		if !isRelay {
			sent = a.ownOverview(all, t.Pool, t.Share)
		}
		sent.Tasks = append(sent.Tasks, t)
	}
	for _, gap := range a.Engine.Pools.Each(ctx, func(p *pools.Pool) error { return a.addPoolOverviews(ctx, all, p) }) {
		problem.NoteSilence(ctx, problem.Silence{Appliance: a.Name(), Pool: gap.Pool, Reason: phrase.Of(gap.Reason)})
	}
	assessed := health.AssessTree(tree, a.Now())
	a.addProtections(all, append(assessed, health.PausedShares(tree, assessed, a.Now())...))
	a.addMoves(all, tree, replicas)
	return all.nested(), nil
}

func (a *API) replicaOverview(r inventory.Replica, tree *sharetree.Tree) *control.ShareOverview {
	return &control.ShareOverview{
		Address: r.Address, Share: a.svc.Holders.Describe(r).ShareName(), Source: r.From, SourceID: r.ID.Source, Pool: r.Pool.Name,
		Replica: new(a.svc.View.Replica(r, tree)), Snapshots: int64(len(r.Snapshots)), Newest: r.NewestEntry().Name,
	}
}

// ownOverview returns the entry of a share of this appliance, which it adds if necessary.
func (a *API) ownOverview(all overviews, pool, share string) *control.ShareOverview {
	address := pool + ":" + share
	if all[address] == nil {
		all[address] = &control.ShareOverview{Address: address, Share: share, Source: a.Name(), SourceID: a.Me, Pool: pool}
	}
	return all[address]
}

// addPoolOverviews adds the shares in a pool, with their snapshots and rollbacks. It adds what it can read.
func (a *API) addPoolOverviews(ctx context.Context, all overviews, p *pools.Pool) error {
	shares, sharesErr := p.Shares.Shares(ctx)
	snapshots, snapshotsErr := p.Snapshots.Snapshots(ctx)
	reversions, reversionsErr := a.svc.Catalog.In(p).Reversions()
	names := map[btrfs.UUID][]string{}
	for _, s := range snapshots {
		names[s.ShareUUID] = append(names[s.ShareUUID], s.Name)
	}
	for _, s := range shares {
		own := a.ownOverview(all, p.Name, s.Name)
		own.Path = s.Path
		own.Excluded = a.svc.Inventory.IsExcluded(s.UUID)
		own.Rollback = lastRollback(reversions, s.UUID, names[s.UUID])
		own.Snapshots = int64(len(names[s.UUID]))
		if own.Snapshots > 0 {
			own.Newest = slices.Max(names[s.UUID])
		}
	}
	return errors.Join(sharesErr, snapshotsErr, reversionsErr)
}

// lastRollback returns nil unless a share has something to undo or finish. snapshots names its local snapshots.
func lastRollback(reversions catalog.Reversions, share btrfs.UUID, snapshots []string) *control.LastRollback {
	last, found := reversions.Of(share)
	canUndo := last.Kind == model.RolledBack && slices.Contains(snapshots, last.Saved)
	if !found || (last.Finished && !canUndo) {
		return nil
	}
	return &control.LastRollback{TakenAt: last.Taken, Unfinished: !last.Finished, Folder: last.Folder}
}

func (a *API) addMoves(all overviews, tree *sharetree.Tree, replicas []inventory.Replica) {
	for _, s := range tree.On(a.Me) {
		if own := all[s.Address()]; own != nil && (len(own.Moves) == 0 || !s.IsGone()) { // a replaced share has the same name
			own.Moves = a.svc.View.Adviser.Options(s)
		}
	}
	for _, r := range replicas {
		held := all[r.Address]
		if c, isReported := tree.Copy(r.Route()); isReported && !held.Replica.Relayed {
			held.Moves = a.svc.View.Adviser.OptionsOfCopy(tree, c, held.Share)
		}
	}
}

func (a *API) addProtections(all overviews, assessed []health.Protection) {
	for _, p := range assessed {
		var addresses []string
		if p.Share.Appliance == a.Me {
			addresses = append(addresses, p.PoolName+":"+p.Name)
		}
		for _, c := range p.Copies {
			if c.ID.Holder == a.Me {
				addresses = append(addresses, c.Address)
			}
		}
		for _, address := range addresses {
			one := all[address]
			if one != nil && (one.Protection == nil || p.Severity > health.OK) { // a replaced share has the same name
				one.Protection = new(a.svc.View.Protection(p))
			}
		}
	}
}

// nested returns the shares with Outer set. Each is followed by those nested in it.
func (all overviews) nested() []control.ShareOverview {
	sorted := slices.SortedFunc(maps.Values(all), compareOverviews)
	outline := sharetree.Arrange(sorted, func(s *control.ShareOverview) (string, string) {
		return fmt.Sprint(s.Replica != nil, s.SourceID, s.Source, ":", s.Pool), s.Share
	})
	inner := map[string][]*control.ShareOverview{}
	for i, s := range sorted {
		if parent := outline.Of(i).Parent(); parent != nil {
			s.Outer = parent.Items[0].Address
		}
		inner[s.Outer] = append(inner[s.Outer], s)
	}
	list := make([]control.ShareOverview, 0, len(all))
	var add func(outer string)
	add = func(outer string) {
		for _, s := range inner[outer] {
			list = append(list, *s)
			add(s.Address)
		}
	}
	add("")
	return list
}

func compareOverviews(x, y *control.ShareOverview) int {
	heldFor := func(s *control.ShareOverview) string {
		if s.Replica == nil {
			return ""
		}
		return s.Source
	}
	return cmp.Or(cmp.Compare(heldFor(x), heldFor(y)), cmp.Compare(x.Share, y.Share), cmp.Compare(x.Address, y.Address))
}
