package files

import (
	"cmp"
	"context"
	"path"
	"slices"
	"sync"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/files/browse"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/incident"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// shareIndex finds shares and their copies for one request.
type shareIndex struct {
	*Service
	own      []*ownShare
	replicas []inventory.Replica
	recorded []state.Replica
	holds    bool // see browse.Browser.Hold

	current func() *inventory.Inventory // builds it once

	mu    sync.Mutex   // the locations of several shares may be listed at once
	saved []btrfs.UUID // origins of the listed snapshots that were taken only to undo a restore
	leave []func()     // for the pools that stores use

	attempts map[certs.ID]func() error // see reach
}

func (svc *Service) newIndex() *shareIndex {
	return &shareIndex{Service: svc, current: sync.OnceValue(svc.Inventory.Current), attempts: map[certs.ID]func() error{}}
}

// ownShare is a share of this appliance. If it is lost, its tasks remain and Path is empty.
type ownShare struct {
	btrfs.Share
	pool     pools.View
	tasks    []state.Task
	rollback model.Rollback            // the last one
	folders  map[string]model.Rollback // see browse.Share.FolderRollbacks
}

// onClose defers a call to the end of the request.
func (c *shareIndex) onClose(leave func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leave = append(c.leave, leave)
}

func (c *shareIndex) noteSaved(origin btrfs.UUID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.saved = append(c.saved, origin)
}

func (c *shareIndex) isSaved(origin btrfs.UUID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Contains(c.saved, origin)
}

func (c *shareIndex) close() {
	for _, leave := range c.leave {
		leave()
	}
}

func (c *shareIndex) load(ctx context.Context) error {
	tasks, err := state.Read(c.Store, (*state.Tx).Tasks)
	if err != nil {
		return err
	}
	tasks = seq.Filter(tasks, func(t state.Task) bool { return lifecycle.KindOf(t).OfShare() })
	// An unavailable pool is reported later, and only if it should have a copy of the share.
	bound := map[string]btrfs.Share{}
	c.Pools.Each(ctx, func(p *pools.Pool) error {
		live, err := p.Shares.Shares(ctx)
		reversions, reversionsErr := c.Catalog.In(p).Reversions()
		for _, share := range live {
			last, _ := reversions.Last(share.UUID)
			c.own = append(c.own, &ownShare{
				Share: share, pool: c.Pools.Of(p.UUID, p.Name), rollback: last.Rollback, folders: reversions.FolderRollbacks(share.UUID),
			})
		}
		for _, t := range seq.Filter(tasks, func(t state.Task) bool { return t.Pool == p.UUID }) {
			if found, lost := c.Catalog.In(p).Find(ctx, t); lost == nil {
				bound[t.Name] = found.Subvolume
			}
		}
		return cmp.Or(err, reversionsErr)
	})
	for _, t := range tasks {
		share, ok := bound[t.Name]
		if !ok {
			share = btrfs.Share{Name: t.Share, UUID: t.ShareUUID}
		}
		c.addTask(t, share)
	}
	if c.recorded, err = state.Read(c.Store, (*state.Tx).Replicas); err != nil {
		return err
	}
	replicas, err := c.Inventory.List(ctx)
	if err != nil {
		return err
	}
	c.replicas = replicas.Items
	return nil
}

func (c *shareIndex) addTask(t state.Task, share btrfs.Share) {
	i := slices.IndexFunc(c.own, func(s *ownShare) bool { return s.pool.UUID == t.Pool && s.Name == share.Name })
	if i < 0 {
		i = len(c.own)
		c.own = append(c.own, &ownShare{Share: share, pool: c.Pools.Of(t.Pool, t.PoolName)})
	}
	c.own[i].tasks = append(c.own[i].tasks, t)
}

func (c *shareIndex) shares() (list []browse.Share) {
	inv := c.current()
	changes := incident.Of(inv, c.Inventory.Me)
	for _, s := range c.own {
		share := c.describeOwn(s)
		share.FollowsTop = c.followsTop(s)
		for _, replica := range inv.CopiesOf(s.UUID) {
			share.BeforeMassChange = cmp.Or(share.BeforeMassChange, replica.MassChange.Snapshot)
		}
		share.BeforeAttack = changes.Of(incident.Share{Pool: s.pool.Name, Name: s.Name}).BeforeAttack()
		list = append(list, share)
	}
	described := map[string]bool{}
	for i, name := range inv.ShareNames(c.replicas) {
		r := c.replicas[i]
		byID, pool := r.Share+"@"+r.ID.Source.Short(), ":"+r.Pool.Name
		beforeAttack := incident.OfAlarms(r.Alarms).BeforeAttack()
		addresses := []string{byID + pool, r.Name + pool}
		if !r.Pool.IsVault() {
			addresses = append(addresses, path.Join(r.Path, "latest"))
		}
		list = append(list, browse.Share{
			Name: r.Name + pool, Addresses: addresses,
			Family: r.Source + pool, Path: browse.NestingPath(r.Replica, name), Subvolumes: browse.SubvolumesOf(r.Replica),
			BeforeMassChange: r.MassChange.Snapshot, BeforeAttack: beforeAttack,
			Locations: c.replicaLocations([]replicaRef{refOf(r)}), IsRedundant: true,
		})
		if !described[byID] {
			described[byID] = true
			list = append(list, browse.Share{
				Name: r.Name, Addresses: []string{byID, r.Name}, Locations: c.replicaLocations(c.siblings(r)),
				Nickname: name.Present, Aliases: append(name.At(r.From), name.Former),
				Family: r.Source, Path: browse.NestingPath(r.Replica, name), Subvolumes: browse.SubvolumesOf(r.Replica),
				BeforeMassChange: r.MassChange.Snapshot, BeforeAttack: beforeAttack, IsRedundant: c.belongsToOwnShare(r),
			})
		}
	}
	return list
}

// belongsToOwnShare reports whether r and its siblings are among the locations of a share of this appliance that has tasks.
func (c *shareIndex) belongsToOwnShare(r inventory.Replica) bool {
	return slices.ContainsFunc(c.own, func(s *ownShare) bool {
		writes := func(t state.Task) bool { return r.ID.Source == c.Me && t.Replica() == r.Share }
		wasPromoted := r.Promoted != nil && r.Promoted.UUID == s.UUID
		return slices.ContainsFunc(s.tasks, writes) || (wasPromoted && len(s.tasks) > 0)
	})
}

// siblings returns r and the replicas of its share in other local pools, mounted or not.
func (c *shareIndex) siblings(r inventory.Replica) (refs []replicaRef) {
	for _, other := range c.replicas {
		if other.Source == r.Source && other.Share == r.Share {
			refs = append(refs, refOf(other))
		}
	}
	for _, rec := range c.recorded {
		listed := slices.ContainsFunc(refs, func(ref replicaRef) bool { return ref.Disk == rec.Pool || ref.Pool == rec.PoolName })
		if rec.Source == r.ID.Source && rec.Share == r.Share && !listed {
			refs = append(refs, replicaRef{Source: rec.Source, Share: rec.Share, Pool: rec.PoolName, Disk: rec.Pool})
		}
	}
	return refs
}

func (c *shareIndex) replicaLocations(refs []replicaRef) func(context.Context) []browse.Location {
	return func(ctx context.Context) (list []browse.Location) {
		for _, ref := range refs {
			location := c.replicaLocation(ctx, ref)
			if location.Err != nil {
				location = c.asLastSeen(location, ref)
			}
			list = append(list, location)
		}
		return list
	}
}

// followsTop reports whether a place has a snapshot of the top of a pool from before the first task of one of its shares.
func (c *shareIndex) followsTop(s *ownShare) bool {
	top := slices.IndexFunc(c.own, func(other *ownShare) bool { return other.Top && other.pool.UUID == s.pool.UUID })
	if top < 0 || s.Top {
		return false
	}
	protectedAt := c.Now()
	for _, t := range s.tasks {
		if t.Created.Before(protectedAt) {
			protectedAt = t.Created
		}
	}
	isOlder := func(held inventory.Copy) bool { return !held.OldestAt.IsZero() && held.OldestAt.Before(protectedAt) }
	return slices.ContainsFunc(c.current().CopiesOf(c.own[top].UUID), isOlder)
}

func (c *shareIndex) describeOwn(s *ownShare) browse.Share {
	qualified := s.pool.Name + ":" + s.Name
	share := browse.Share{
		Name: s.Name, Dir: s.Path, Addresses: []string{qualified, s.Name, cmp.Or(s.Path, path.Join(s.pool.Path, s.Name))},
		Locations: func(ctx context.Context) []browse.Location { return c.locationsOf(ctx, s) },
		Family:    s.pool.UUID.String(), Path: s.Name, Subvolumes: []btrfs.UUID{s.UUID}, Rollback: s.rollback, FolderRollbacks: s.folders,
		IsRedundant: len(s.tasks) == 0,
	}
	for _, t := range s.tasks {
		share.Subvolumes = append(share.Subvolumes, t.ShareUUID, shares.Lineage(t))
	}
	if i := slices.IndexFunc(s.tasks, func(t state.Task) bool { return t.Enabled }); i >= 0 && s.Path == "" {
		share.Recreate = func(ctx context.Context, snapshot string, allowMissing bool) (int64, error) {
			return c.Recreate(ctx, s.tasks[i], snapshot, allowMissing)
		}
	}
	for _, other := range c.own {
		if other != s && other.Name == s.Name {
			share.Name = qualified
			share.Namesakes = append(share.Namesakes, other.pool.Name+":"+other.Name)
		}
	}
	return share
}

// locationsOf lists the share's own pool, the replica from which it was promoted, and the targets
// of its tasks, including disabled ones.
func (c *shareIndex) locationsOf(ctx context.Context, s *ownShare) []browse.Location {
	own := browse.Location{Appliance: c.Name(), Pool: s.pool.Name, Takes: true, Extent: extentOfSource(s.tasks)}
	own.Store, own.Err = c.sourceStore(ctx, s)
	local := []browse.Location{own}
	var remote, inVaults []browse.Location
	for _, r := range c.replicas {
		if r.Promoted != nil && r.Promoted.UUID == s.UUID {
			local = append(local, c.replicaLocation(ctx, refOf(r)))
		}
	}
	inv := c.current()
	for _, t := range s.tasks {
		if t.LocalOnly || (t.Phase == task.Archived && !c.hasPlace(t)) {
			continue
		}
		ref := replicaRef{Source: c.Me, Share: t.Replica(), Pool: t.TargetPool, Disk: t.TargetDisk}
		writer := c.Inventory.Task(t)
		reported, isReported := inv.Copy(writer.Route())
		extent := extentOfTarget(t, reported, isReported)
		if model.IsVault(t.TargetPool) { // last, because downloads from a bucket are billed
			inVaults = append(inVaults, asTargetOf(writer, c.replicaLocation(ctx, ref), extent))
		} else if t.Target == c.Me {
			local = append(local, asTargetOf(writer, c.replicaLocation(ctx, ref), extent))
		} else {
			remote = append(remote, asTargetOf(writer, c.remoteLocation(t.Target, ref, t.Name), extent))
		}
	}
	for _, relayed := range inv.CopiesOf(s.UUID) {
		if writer, _ := inv.Writer(relayed.Route()); writer.Kind == lifecycle.Relay {
			remote = append(remote, asTargetOf(writer, c.locationOf(ctx, relayed), extentOfCopy(relayed)))
		}
	}
	return slices.Concat(local, remote, inVaults)
}

// hasPlace reports whether the target of t is still a member, or its vault still one of this appliance.
func (c *shareIndex) hasPlace(t state.Task) bool {
	if model.IsVault(t.TargetPool) {
		_, exists := c.Pools.Place(t.TargetPool)
		return exists
	}
	return t.Target == c.Me || c.Members.Has(t.Target)
}

func refOf(r inventory.Replica) replicaRef {
	return replicaRef{Source: r.ID.Source, Share: r.Share, Pool: r.Pool.Name, Disk: r.Pool.UUID}
}
