package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/files/browse"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/replication/places"
)

// RestoreReplica makes a writable share of a snapshot of a replica. req.Snapshot is a name or zero. If damaged
// files were left out, the error lists them. poolName is optional, and only for a replica in a vault.
func (svc *Service) RestoreReplica(ctx context.Context, r inventory.Replica, req Request, poolName string, dryRun bool) (Outcome, error) {
	into, err := svc.poolToRestore(ctx, r, poolName)
	if err != nil {
		return Outcome{}, err
	}
	pool, leave, err := svc.Pools.Writable(ctx, into.UUID, into.Name)
	if err != nil {
		return Outcome{}, err
	}
	defer leave()
	req.Accept = req.Accept.WithUncopied()
	o, err := svc.OrderOfReplica(ctx, pool, r, req)
	if err != nil {
		return Outcome{}, err
	}
	p, err := o.PrepareNew(ctx)
	if err != nil || dryRun {
		return p.outcome(), err
	}
	result, err := o.create(ctx, p)
	if err != nil {
		return Outcome{}, err
	}
	event.ReplicaRestored(o.Subject, o.As, o.Pool.Name, result.Root.Name).Publish(o.Log)
	return result.outcome(), result.Incomplete(o.As)
}

// BestReplica returns the one among the replicas of a share that has the best snapshot for a selector: an intact one, and then the
// newest. Among equals it prefers a pool to a vault, and then the first.
func BestReplica(replicas []inventory.Replica, which Selector) inventory.Replica {
	var commits model.Commits
	for _, r := range replicas {
		commits = append(commits, model.Positions(r.History()))
	}
	return slices.MinFunc(replicas, func(a, b inventory.Replica) int {
		first, hasFirst := which.choose(a.History(), Tolerance{})
		second, hasSecond := which.choose(b.History(), Tolerance{})
		return cmp.Or(
			seq.TrueFirst(hasFirst, hasSecond), seq.TrueFirst(first.Root.IsIntact(), second.Root.IsIntact()),
			commits.Compare(second.Root.Position(), first.Root.Position()).Sign(), seq.TrueFirst(!a.Pool.IsVault(), !b.Pool.IsVault()))
	})
}

// poolToRestore returns the pool of r. For a replica in a vault, it returns the given pool, that of the share, or the only one.
func (svc *Service) poolToRestore(ctx context.Context, r inventory.Replica, given string) (pools.View, error) {
	if !r.Pool.IsVault() {
		if given != "" && given != r.Pool.Name {
			return pools.View{}, problem.Usage("%s can be restored only in its own pool, %s.", phrase.Replica(r.Address), r.Pool.Name)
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
	return pools.View{}, problem.Usage("choose a pool for the new share%s.", phrase.ForTerminal(" with --pool"))
}

// StoredReplica returns the replica beside root that a subvolume is sent to.
func (f *Finder) StoredReplica(root inventory.Replica, share btrfs.UUID) (inventory.Replica, bool) {
	for _, s := range f.Shelves {
		if s.Stored != nil && s.Stored.ID.Source == root.ID.Source && s.Copy.Share == share {
			return *s.Stored, true
		}
	}
	return inventory.Replica{}, false
}

// FindBeside returns a finder for the local replicas, and the shelf of r in it.
func (svc *Service) FindBeside(ctx context.Context, r inventory.Replica) (*Finder, *Shelf, error) {
	list := svc.Inventory.ListInPools
	if r.ID.Source == svc.Me { // only then can a vault have a copy
		list = svc.Inventory.List
	}
	all, err := list(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("list replicas: %w", err)
	}
	f := svc.NewFinder(ctx)
	f.IsOnHolder = r.ID.Source != svc.Me
	f.Gaps[svc.Me] = all.Gaps
	own := svc.AddLocal(f, r, r)
	for _, other := range all.Items {
		if other.ID != r.ID && other.ID.Source == r.ID.Source {
			svc.AddLocal(f, other, r)
		}
	}
	return f, own, nil
}

// AddLocal adds a local replica to the finder for a restore of root.
func (svc *Service) AddLocal(f *Finder, r, root inventory.Replica) *Shelf {
	described := svc.Holders.Describe(r)
	s := f.Add(described, svc.Holders.OfCopy(described.Copy))
	s.Snapshots = places.SnapshotsOf(r)
	s.loaded = true
	if r.ID.Pool == root.ID.Pool && !r.Pool.IsVault() {
		s.Stored = &r
	}
	return s
}

// askRelayTargets adds the copies that this appliance has passed on.
func (svc *Service) askRelayTargets(ctx context.Context, f *Finder, r inventory.Replica) {
	f.hasAskedRelays = true
	var targets []certs.ID
	for _, t := range svc.Inventory.ReportOf(svc.Me).Tasks {
		isRelay := t.Kind == lifecycle.Relay && t.Pool == r.ID.Pool
		if isRelay && !slices.Contains(targets, t.Target) && (t.Target == svc.Me || svc.Members.Has(t.Target)) {
			targets = append(targets, t.Target)
		}
	}
	svc.Ask(ctx, f, targets)
}

// historyOfReplica returns the snapshots of r, which is the first shelf. Their copies in other places count towards
// their condition.
func (f *Finder) historyOfReplica(r inventory.Replica) []model.Snapshot {
	for _, share := range browse.SubvolumesOf(r.Replica) {
		f.HistoryOf(share, nil) // lists the other copies
	}
	history := f.Records(f.Shelves[0])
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
func (o *Order) chooseModified(history []model.Snapshot) (Choice, error) {
	stored := o.Replica.Snapshots
	i := len(stored) - 1
	if !o.Snapshot.IsNewest() {
		i = slices.IndexFunc(stored, func(s receive.Received) bool { return s.Dir == o.Snapshot.Text })
	}
	if i < 0 || o.Replica.Pool.IsVault() {
		return Choice{}, fail.SnapshotNotFound(o.Finder.Shelves[0].Task.Name, o.Snapshot.Text, newestNames(history))
	}
	if damage := history[i].Damage; damage.Condition() != model.Intact {
		return Choice{}, problem.Errorf(problem.CodeSnapshotDamaged, "snapshot %s of %s is damaged, and it changed after it was received.",
			phrase.Snapshot(stored[i].Dir), o.Subject)
	}
	return Choice{Root: history[i], Named: !o.Snapshot.IsNewest(), modified: &stored[i]}, nil
}
