package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/browse"
	"btrmesh/internal/fail"
	"btrmesh/internal/model"
	"btrmesh/internal/nesting"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/mesh/internal/replication/places"
	"btrmesh/mesh/internal/support/event"
	"btrmesh/mesh/pools"
	"btrmesh/state/task"
)

// Restored describes the share that was made from a replica, or that a dry run would make.
type Restored struct {
	Snapshot model.Snapshot
	Pool     pools.View
	Nested   int // subvolumes that were restored inside it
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
	b, err := svc.builderFor(ctx, pool, r, req)
	if err != nil {
		return Restored{}, err
	}
	done, err := svc.restoreReplica(ctx, b, r, dryRun)
	done.Pool = into
	return done, err
}

func (svc *Service) restoreReplica(ctx context.Context, b *builder, r inventory.Replica, dryRun bool) (Restored, error) {
	_, exists, err := svc.restoredPart(ctx, b.pool, b.as)
	if err != nil {
		return Restored{}, err
	}
	if !exists {
		return svc.becomeShare(ctx, b, r, dryRun, event.ReplicaRestored)
	}
	result, err := b.confirm(ctx, dryRun)
	if err != nil {
		return Restored{}, err
	}
	return svc.describeRestored(b.finder, r, result), nil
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
	s := f.add(svc.Holders.Describe(r))
	s.snapshots = places.SnapshotsOf(r)
	s.loaded = true
	if r.ID.Pool == root.ID.Pool && !r.Pool.IsVault() {
		s.stored = &r
	}
	return s
}

// builderFor prepares the restore of a local replica.
func (svc *Service) builderFor(ctx context.Context, pool *pools.Pool, r inventory.Replica, req Request) (*builder, error) {
	f, own, err := svc.findBeside(ctx, r)
	if err != nil {
		return nil, err
	}
	b := &builder{Service: svc, finder: f, pool: pool, as: req.As, subject: r.Address, accept: req.Accept}
	askedRelays := false
	b.choose = func() (choice, error) {
		c, err := chooseInReplica(b, own, r, req)
		isFlawed := err == nil && (c.passed != "" || f.check(c, r.Address, Tolerance{}) != nil)
		if !isFlawed || askedRelays {
			return c, err
		}
		askedRelays = true
		svc.askRelayTargets(ctx, f, r)
		return chooseInReplica(b, own, r, req)
	}
	return b, nil
}

// askRelayTargets adds the copies that this appliance has passed on.
func (svc *Service) askRelayTargets(ctx context.Context, f *finder, r inventory.Replica) {
	var targets []certs.ID
	for _, t := range svc.Inventory.ReportOf(svc.Me).Tasks {
		isRelay := t.Kind == lifecycle.Relay && t.Pool == r.ID.Pool
		if isRelay && !slices.Contains(targets, t.Target) && (t.Target == svc.Me || svc.Members.Has(t.Target)) {
			targets = append(targets, t.Target)
		}
	}
	svc.ask(ctx, f, targets)
}

// chooseInReplica selects a snapshot of one replica. Its copies in other places count towards its condition.
func chooseInReplica(b *builder, own *shelf, r inventory.Replica, req Request) (choice, error) {
	f := b.finder
	stored := r.Snapshots
	for _, share := range browse.SubvolumesOf(r.Replica) {
		f.history(share, nil) // lists the other copies
	}
	history := f.records(own)
	for i, s := range history {
		switch copies := f.copiesOf(s.Origin); {
		case len(copies) == 0:
		case len(f.intactCopiesOf(s)) > 0:
			history[i].Condition = model.Intact
		case !s.IsUnmodified():
			history[i].Condition = copies[0].Condition
		}
	}
	b.changed = nil
	if c, found := f.choose(history, req.Snapshot, req.Accept); found {
		return c, nil
	}

	// Only a snapshot that was modified here is left. It may hold work that the owner wants.
	i := len(stored) - 1
	if !req.Snapshot.IsNewest() {
		i = slices.IndexFunc(stored, func(s receive.Received) bool { return s.Dir == req.Snapshot.Text })
	}
	if i < 0 || r.Pool.IsVault() {
		return choice{}, fail.SnapshotNotFound(own.Task.Name, req.Snapshot.Text, newestNames(history))
	}
	if damage := history[i].Damage; damage.Condition() != model.Intact {
		return choice{}, control.Errorf(control.CodeSnapshotDamaged, "snapshot %s of %s is damaged, and it changed after it was received.",
			stored[i].Dir, b.subject)
	}
	b.changed = &stored[i]
	c := choice{root: history[i], named: !req.Snapshot.IsNewest()}
	return f.complete(c, req.Snapshot, req.Accept), nil
}

// becomeShare makes a share of a replica unless this is a dry run.
func (svc *Service) becomeShare(
	ctx context.Context, b *builder, r inventory.Replica, dryRun bool, announce func(replica, share, pool, snapshot string) event.Event,
) (Restored, error) {
	if dryRun {
		c, err := b.plan(ctx)
		if err != nil {
			return Restored{}, err
		}
		planned := built{choice: c, notices: c.notices(nil, nil)}
		if b.changed != nil {
			planned.notices = append(planned.notices, Notice{Kind: Modified, Problem: b.changed.Problem})
		}
		return svc.describeRestored(b.finder, r, planned), nil
	}
	result, err := b.build(ctx)
	if err != nil {
		return Restored{}, err
	}
	announce(r.Address, b.as, b.pool.Name, result.root.Name).Publish(svc.Log)
	if err := result.incomplete(b.as); err != nil {
		return Restored{}, err
	}
	return svc.describeRestored(b.finder, r, result), nil
}

func (svc *Service) describeRestored(f *finder, r inventory.Replica, result built) Restored {
	done := Restored{Snapshot: result.root, Nested: max(len(result.placed)-1, 0)}
	inv := svc.Inventory.Current()
	for _, notice := range result.notices {
		// The parts of a handover end with their own last snapshots.
		if notice.Kind == PartOfOtherTime {
			part := result.parts[slices.IndexFunc(result.parts, func(p nesting.Part) bool { return p.Path == notice.Part })]
			inner, _ := f.storedReplica(r, part.Share)
			if writer, _ := inv.Writer(inner.Route()); writer.Phase == task.HandedOver {
				continue
			}
		}
		done.Notices = append(done.Notices, notice)
	}
	if newest := r.Newest(); !result.named && newest.Problem != "" && newest.Dir != result.root.Name {
		done.Notices = append(done.Notices, Notice{Kind: PassedModified, Snapshot: newest.Dir})
	}
	done.Notices = append(done.Notices, svc.defects(r, result.root, "")...)
	for _, one := range result.placed {
		if inner, found := f.storedReplica(r, one.snapshot.Share); found && one.path != "." {
			done.Notices = append(done.Notices, svc.defects(inner, one.snapshot, one.path)...)
		}
	}
	return done
}

// defects lists what the reports say against a subvolume that was made from a snapshot of r.
func (svc *Service) defects(r inventory.Replica, s model.Snapshot, part string) []Notice {
	var notices []Notice
	if flags := svc.Inventory.InodeFlags(r); flags.Warning() != "" {
		notices = append(notices, Notice{Kind: FlagsLost, Part: part, Flags: flags})
	}
	inv := svc.Inventory.Current()
	if t, _ := inv.Writer(r.Route()); len(t.Omits) > 0 && !s.Provenance.ListsParts {
		notices = append(notices, Notice{Kind: Omitted, Part: part, Names: t.Omits})
	}
	for _, c := range inv.CopiesOf(s.Share) {
		if c.State == inventory.Promoted && c.ID != r.ID {
			notices = append(notices, Notice{Kind: PromotedElsewhere, Part: part, Appliance: svc.Peers.NameOf(c.ID.Holder)})
		}
	}
	return notices
}
