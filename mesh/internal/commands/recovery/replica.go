package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/files/browse"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/text/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/mesh/internal/replication/places"
	"btrmesh/mesh/internal/support/event"
	"btrmesh/mesh/pools"
)

// Restored describes the share that was made from a replica, or that a dry run would make.
type Restored struct {
	Snapshot model.Snapshot
	Pool     pools.View
	Nested   int // subvolumes that were restored inside it
	Plan     Plan
	Notices  []Notice
}

// Restore makes a writable share of a snapshot of a replica. req.Snapshot is a name or zero. If damaged
// files were left out, the error lists them. poolName is optional, and only for a replica in a vault.
func (svc *Service) Restore(ctx context.Context, r inventory.Replica, req Request, poolName string, dryRun bool) (Restored, error) {
	into, err := svc.poolToRestore(ctx, r, poolName)
	if err != nil {
		return Restored{}, err
	}
	pool, leave, err := svc.Pools.Writable(ctx, into.UUID, into.Name)
	if err != nil {
		return Restored{}, err
	}
	defer leave()
	req.Accept = req.Accept.withUncopied()
	o, err := svc.orderOfReplica(ctx, pool, r, req)
	if err != nil {
		return Restored{}, err
	}
	done, err := o.restoreReplica(ctx, dryRun)
	done.Pool = into
	return done, err
}

func (o *order) restoreReplica(ctx context.Context, dryRun bool) (Restored, error) {
	_, exists, err := o.restoredPart(ctx, o.pool, o.As)
	if err != nil {
		return Restored{}, err
	}
	if exists {
		result, err := o.confirm(ctx, dryRun)
		return result.restored(), err
	}
	p, err := o.planNew(ctx)
	if err != nil || dryRun {
		return built{planned: p}.restored(), err
	}
	result, err := o.create(ctx, p)
	if err != nil {
		return Restored{}, err
	}
	event.ReplicaRestored(o.subject, o.As, o.pool.Name, result.root.Name).Publish(o.Log)
	return result.restored(), result.incomplete(o.As)
}

func (b built) restored() Restored {
	return Restored{Snapshot: b.root, Nested: max(len(b.placed)-1, 0), Plan: b.plan, Notices: b.notices}
}

// poolToRestore returns the pool of r. For a replica in a vault, it returns the given pool, that of the share, or the only one.
func (svc *Service) poolToRestore(ctx context.Context, r inventory.Replica, given string) (pools.View, error) {
	if !r.Pool.IsVault() {
		if given != "" && given != r.Pool.Name {
			return pools.View{}, control.Usage("%s can be restored only in its own pool, %s.", r.Address, r.Pool.Name)
		}
		return r.Pool, nil
	}
	all := svc.Pools.List()
	name := cmp.Or(given, svc.Holders.Describe(r).Task.PoolName)
	switch i := slices.IndexFunc(all, func(v pools.View) bool { return v.Name == name }); {
	case i >= 0:
		return all[i], nil
	case given != "":
		return pools.View{}, fail.PoolNotFound(svc.Name(), given, svc.Pools.Names(ctx))
	case len(all) == 1:
		return all[0], nil
	}
	return pools.View{}, control.Usage("choose a pool for the new share with --pool.")
}

// storedReplica returns the replica beside root that a subvolume is sent to.
func (f *finder) storedReplica(root inventory.Replica, share btrfs.UUID) (inventory.Replica, bool) {
	for _, s := range f.shelves {
		if s.stored != nil && s.stored.ID.Source == root.ID.Source && s.Copy.Share == share {
			return *s.stored, true
		}
	}
	return inventory.Replica{}, false
}

// findBeside returns a finder for the local replicas, and the shelf of r in it.
func (svc *Service) findBeside(ctx context.Context, r inventory.Replica) (*finder, *shelf, error) {
	list := svc.Inventory.ListInPools
	if r.ID.Source == svc.Me { // only then can a vault have a copy
		list = svc.Inventory.List
	}
	all, err := list(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("list replicas: %w", err)
	}
	f := svc.newFinder(ctx)
	f.isOnHolder = r.ID.Source != svc.Me
	f.gaps[svc.Me] = all.Gaps
	own := svc.addLocal(f, r, r)
	for _, other := range all.Items {
		if other.ID != r.ID && other.ID.Source == r.ID.Source {
			svc.addLocal(f, other, r)
		}
	}
	return f, own, nil
}

// addLocal adds a local replica to the finder for a restore of root.
func (svc *Service) addLocal(f *finder, r, root inventory.Replica) *shelf {
	described := svc.Holders.Describe(r)
	s := f.add(described, svc.Holders.OfCopy(described.Copy))
	s.snapshots = places.SnapshotsOf(r)
	s.loaded = true
	if r.ID.Pool == root.ID.Pool && !r.Pool.IsVault() {
		s.stored = &r
	}
	return s
}

// askRelayTargets adds the copies that this appliance has passed on.
func (svc *Service) askRelayTargets(ctx context.Context, f *finder, r inventory.Replica) {
	f.hasAskedRelays = true
	var targets []certs.ID
	for _, t := range svc.Inventory.ReportOf(svc.Me).Tasks {
		isRelay := t.Kind == lifecycle.Relay && t.Pool == r.ID.Pool
		if isRelay && !slices.Contains(targets, t.Target) && (t.Target == svc.Me || svc.Members.Has(t.Target)) {
			targets = append(targets, t.Target)
		}
	}
	svc.ask(ctx, f, targets)
}

// historyOfReplica returns the snapshots of r, which is the first shelf. Their copies in other places count towards
// their condition.
func (f *finder) historyOfReplica(r inventory.Replica) []model.Snapshot {
	for _, share := range browse.SubvolumesOf(r.Replica) {
		f.history(share, nil) // lists the other copies
	}
	history := f.records(f.shelves[0])
	for i, s := range history {
		switch copies := f.copiesOf(s.Origin); {
		case len(copies) == 0:
		case len(f.intactCopiesOf(s)) > 0:
			history[i].Condition = model.Intact
		case !s.IsUnmodified():
			history[i].Condition = copies[0].Condition
		}
	}
	return history
}

// chooseModified selects a snapshot of a replica that was modified here. It may hold work that the owner wants.
func (o *order) chooseModified(history []model.Snapshot) (choice, error) {
	stored := o.replica.Snapshots
	i := len(stored) - 1
	if !o.Snapshot.IsNewest() {
		i = slices.IndexFunc(stored, func(s receive.Received) bool { return s.Dir == o.Snapshot.Text })
	}
	if i < 0 || o.replica.Pool.IsVault() {
		return choice{}, fail.SnapshotNotFound(o.finder.shelves[0].Task.Name, o.Snapshot.Text, newestNames(history))
	}
	if damage := history[i].Damage; damage.Condition() != model.Intact {
		return choice{}, control.Errorf(control.CodeSnapshotDamaged, "snapshot %s of %s is damaged, and it changed after it was received.",
			stored[i].Dir, o.subject)
	}
	return choice{root: history[i], named: !o.Snapshot.IsNewest(), modified: &stored[i]}, nil
}
