package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// backupDisk is an open btrfs file system with the replicas of a lost appliance.
type backupDisk struct {
	*pools.Pool
	view     pools.View // without a state if the disk is no pool of this appliance
	replicas []inventory.Replica

	// This appliance may have sent shares with the names of lost ones before the recovery.
	placeholders []inventory.Replica // its own that have only empty snapshots, and make way
	blocked      []inventory.Replica // the lost appliance's whose names the other ones have
}

// canBeTakenOver reports whether this appliance can write to d after adopting it.
func (d backupDisk) canBeTakenOver() bool { return d.view.State != "" && !d.ReadOnly() }

// openDisk reads the disk that is mounted at dir, and writes nothing to it. The caller must close it.
func (svc *Service) openDisk(ctx context.Context, dir string) (backupDisk, error) {
	view, err := svc.viewOfDisk(filepath.Clean(dir))
	if err != nil {
		return backupDisk{}, err
	}
	if !view.There.Used {
		e := problem.Errorf(problem.CodeReplicaNotFound, "no btrfs disk with copies is mounted at %.200s.", dir)
		if isSubvolume := !view.There.UUID.IsZero() && !view.There.Top; isSubvolume && view.Path != "/" {
			e = e.Fact("only a subvolume is mounted there, and the copies may be at the top level").Hint(view.RemountTop())
		}
		return backupDisk{}, e
	}
	d := backupDisk{view: view}
	if d.Pool, err = svc.Pools.Open(d.view.Place); err != nil {
		return backupDisk{}, fmt.Errorf("open %s: %w", dir, err)
	}
	if d.replicas, err = svc.lostReplicas(ctx, d); err != nil {
		return backupDisk{}, errors.Join(err, d.Close())
	}
	if err := svc.separateNamesakes(ctx, &d); err != nil {
		return backupDisk{}, errors.Join(err, d.Close())
	}
	return d, nil
}

// separateNamesakes moves one of each two replicas with the same name from d.replicas to d.placeholders or d.blocked.
func (svc *Service) separateNamesakes(ctx context.Context, d *backupDisk) error {
	for _, own := range seq.Filter(d.replicas, func(r inventory.Replica) bool { return r.ID.Source == svc.Me }) {
		i := slices.IndexFunc(d.replicas, func(r inventory.Replica) bool { return r.ID.Source != svc.Me && r.Share == own.Share })
		if i < 0 {
			continue
		}
		isPlaceholder, err := hasNoFiles(ctx, d.Pool, own)
		if err != nil {
			return fmt.Errorf("read replica %s: %w", own.Address, err)
		}
		left := d.replicas[i]
		if isPlaceholder {
			left = own
			d.placeholders = append(d.placeholders, left)
		} else {
			d.blocked = append(d.blocked, left)
		}
		d.replicas = slices.DeleteFunc(d.replicas, func(r inventory.Replica) bool { return r.ID == left.ID })
	}
	return nil
}

// viewOfDisk returns the pool whose file system is mounted at dir, or else a view without a state.
func (svc *Service) viewOfDisk(dir string) (pools.View, error) {
	if !filepath.IsAbs(dir) {
		return pools.View{}, problem.Usage("give the absolute path at which the disk is mounted.")
	}
	svc.Pools.Decide() // it may just have been mounted
	all := svc.Pools.List()
	mount := btrfs.MountAt(dir)
	isThere := func(v pools.View) bool { return v.Path == dir || (mount.Used && v.There.UUID == mount.UUID) }
	if i := slices.IndexFunc(all, isThere); i >= 0 {
		return all[i], nil
	}
	name := cmp.Or(mount.Label, filepath.Base(dir))
	if slices.ContainsFunc(all, func(v pools.View) bool { return v.Name == name && v.UUID != mount.UUID }) {
		name += "-backup"
	}
	return pools.View{Name: name, Path: dir, UUID: mount.UUID, There: mount}, nil
}

// lostReplicas returns the replicas on a disk that are of one lost appliance, or already of this one. The appliance
// that last used the disk takes precedence over those that sent to it.
func (svc *Service) lostReplicas(ctx context.Context, d backupDisk) ([]inventory.Replica, error) {
	all, err := svc.Inventory.ListVisited(ctx, d.Pool, d.view)
	if err != nil {
		return nil, fmt.Errorf("list the replicas at %s: %w", d.Path, err)
	}
	own := seq.Filter(all, func(r inventory.Replica) bool { return r.ID.Source == svc.Me })
	isPredecessor := func(r inventory.Replica) bool {
		hasPassedOn := slices.ContainsFunc(own, func(mine inventory.Replica) bool { return mine.Newest().Source == r.Source })
		return r.ID.Source != svc.Me && (r.Source == d.view.There.Owner || hasPassedOn)
	}
	lost := seq.Filter(all, isPredecessor)
	if len(lost) == 0 {
		lost = seq.Filter(all, func(r inventory.Replica) bool {
			return !r.ID.Source.IsZero() && r.ID.Source != svc.Me && !svc.Members.Has(r.ID.Source)
		})
	}
	if len(lost)+len(own) == 0 {
		return nil, problem.Errorf(problem.CodeReplicaNotFound, "the disk at %s has no copies of a lost appliance.", d.Path).
			Hint(d.view.ListFromDisk())
	}
	if slices.ContainsFunc(lost, func(r inventory.Replica) bool { return r.Source != lost[0].Source }) {
		return nil, problem.Usage("the disk at %s has the copies of several appliances. Choose the one that is lost.", d.Path).
			Hint(d.view.ListFromDisk(), step.Adopt(d.Name), step.ReplaceAnyBy(svc.Name()))
	}
	return append(lost, own...), nil
}

// takeOverDisk makes the disk at dir a pool of this appliance, with the replicas of the lost one as its own. It reports
// false for a disk that can only be read. Repeating it completes an interrupted call.
func (svc *Service) takeOverDisk(ctx context.Context, dir string) (bool, error) {
	done, err := svc.replacing.Take(ctx, btrfs.UUID{})
	if err != nil {
		return false, err
	}
	defer done()
	d, err := svc.openDisk(ctx, dir)
	if err != nil {
		return false, err
	}
	isWritable := d.canBeTakenOver()
	if err := d.Close(); err != nil || !isWritable {
		return false, err
	}
	lost := d.replicas[0].ID.Source
	if lost != svc.Me {
		if err := svc.checkLost(ctx, state.Peer{ID: lost, Name: svc.Peers.NameOf(lost)}); err != nil {
			return false, err
		}
	}
	if _, err := svc.Storage.Adopt(ctx, d.view, false); err != nil {
		return false, err
	}
	for _, r := range seq.Filter(d.replicas, func(r inventory.Replica) bool { return r.ID.Source != svc.Me }) {
		if i := slices.IndexFunc(d.placeholders, func(own inventory.Replica) bool { return own.Share == r.Share }); i >= 0 {
			if err := svc.deleteIfEmpty(ctx, d.placeholders[i], false); err != nil {
				return false, err
			}
		}
		if err := svc.reassign(ctx, r, svc.Me); err != nil {
			return false, err
		}
	}
	return true, nil
}

// blockedShare is a share of a lost appliance that cannot be recovered, because its successor has copied another one of
// that name to the same disk.
type blockedShare struct {
	name, disk string
	replica    string // names the lost appliance's copy for restore --from
}

func (d backupDisk) blockedShares() (shares []blockedShare) {
	for _, r := range d.blocked {
		shares = append(shares, blockedShare{name: r.Share, disk: d.Path, replica: r.Share + "@" + r.ID.Source.Short()})
	}
	return shares
}

// checkBlocked fails if a recovery has had to leave out a share that the owner wants.
func (p *recoveryPlan) checkBlocked() error {
	wanted := seq.Filter(p.blocked, func(s blockedShare) bool {
		return len(p.options.Shares) == 0 || slices.Contains(p.options.Shares, s.name)
	})
	if len(wanted) == 0 {
		return nil
	}
	e := problem.Errorf(problem.CodeRestoreIncomplete, "recovered %s, but left out %s.", countShares(len(p.shares)), countShares(len(wanted)))
	for _, s := range wanted {
		e = e.Fact("%s: this appliance has copied a share of that name with files of its own; both copies stay", s.name).
			Hint(hint.Restore.For(s.replica).With("--from", s.disk).WithBlank("--to", "DIRECTORY").Intro("to get the old files"))
	}
	return e
}

// InheritReplica precedes a run into a local pool. If that is a disk of the appliance that this one has recovered, it takes
// over the replica with the given key. Otherwise the run would start a second one beside it.
func (svc *Service) InheritReplica(ctx context.Context, pool, key string) error {
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		return fmt.Errorf("read appliance: %w", err)
	}
	i := slices.IndexFunc(me.FormerPlaces, func(p state.FormerPlace) bool { return p.Holder == svc.Me && p.Pool == pool })
	if i < 0 || svc.Members.Has(me.FormerPlaces[i].Lost) {
		return nil
	}
	done, err := svc.replacing.Take(ctx, btrfs.UUID{})
	if err != nil {
		return err
	}
	defer done()
	route := inventory.Route{Source: me.FormerPlaces[i].Lost, Target: svc.Me, Pool: pool, Key: inventory.ReplicaKey(key)}
	found, err := svc.Inventory.Find(ctx, route)
	if err != nil {
		return fmt.Errorf("find replica %s: %w", key, err)
	}
	for _, r := range seq.Filter(found.Items, func(r inventory.Replica) bool { return r.Route() == route && r.Pool.IsOpen() }) {
		if err := svc.reassign(ctx, r, svc.Me); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}

// noteUnclaimedDisks names the local pools with copies of an appliance that was never a member. That one may still run, so
// the owner has to name the disk.
func (svc *Service) noteUnclaimedDisks(ctx context.Context, p *recoveryPlan) error {
	all, err := svc.Inventory.ListInPools(ctx)
	if err != nil {
		return fmt.Errorf("list replicas: %w", err)
	}
	for _, r := range all.Items {
		if isStranger := r.From == r.ID.Source.Short(); isStranger && r.Promoted == nil {
			p.note(finding.Of(finding.DiskOfStranger{Pool: r.Pool.Name, Lost: r.SourceName, Path: r.Pool.Path}))
		}
	}
	return nil
}
