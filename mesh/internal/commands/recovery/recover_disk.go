package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/replication/places"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// SaveSetups keeps the tasks and policies of this appliance on its btrfs backup disks, for its successor.
// It touches a disk only after they have changed.
func (svc *Service) SaveSetups(ctx context.Context) error {
	var failures []error
	tasks := svc.Inventory.ReportOf(svc.Me).Tasks
	for _, v := range svc.Pools.List() {
		sendsThere := func(t inventory.Task) bool { return t.Target == svc.Me && t.TargetPool == v.Name && t.Kind.OfShare() }
		if v.IsOpen() && slices.ContainsFunc(tasks, sendsThere) {
			failures = append(failures, svc.SaveSetup(ctx, v.Name))
		}
	}
	return errors.Join(failures...)
}

// SaveSetup is like SaveSetups for one pool. It does nothing for a vault, whose runs save the setup.
func (svc *Service) SaveSetup(ctx context.Context, pool string) error {
	v, isPool := svc.Pools.Named(pool)
	if !isPool {
		return nil
	}
	done, err := svc.saving.Take(ctx, v.UUID)
	if err != nil {
		return err
	}
	defer done()
	setup, err := svc.VaultJobs.Setup(pool)
	if err != nil {
		return err
	}
	text, err := places.EncodeSetup(setup, pool)
	if err != nil {
		return fmt.Errorf("encode the setup: %w", err)
	}
	if saved, _ := svc.setups.Load(v.UUID); saved == string(text) {
		return nil
	}
	disk, leave, err := svc.Pools.Writable(ctx, v.UUID, v.Name)
	if err != nil {
		return err
	}
	defer leave()
	if err := svc.Catalog.In(disk).NoteSetup(svc.Me, text); err != nil {
		return fmt.Errorf("save the setup in pool %s: %w", pool, err)
	}
	svc.setups.Store(v.UUID, string(text))
	return nil
}

// backupDisk is an open btrfs file system with the replicas of a lost appliance.
type backupDisk struct {
	*pools.Pool
	view     pools.View // without a state if the disk is no pool of this appliance
	replicas []inventory.Replica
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
		return backupDisk{}, control.Errorf(control.CodeReplicaNotFound, "no btrfs disk with copies is mounted at %.200s.", dir)
	}
	d := backupDisk{view: view}
	if d.Pool, err = svc.Pools.Open(d.view.Place); err != nil {
		return backupDisk{}, fmt.Errorf("open %s: %w", dir, err)
	}
	if d.replicas, err = svc.lostReplicas(ctx, d); err != nil {
		return backupDisk{}, errors.Join(err, d.Close())
	}
	return d, nil
}

// viewOfDisk returns the pool whose file system is mounted at dir, or else a view without a state.
func (svc *Service) viewOfDisk(dir string) (pools.View, error) {
	if !filepath.IsAbs(dir) {
		return pools.View{}, control.Usage("give the absolute path at which the disk is mounted.")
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
	return pools.View{Place: pools.Place{Name: name, Path: dir}, UUID: mount.UUID, There: mount}, nil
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
		lost = seq.Filter(all, func(r inventory.Replica) bool { return !r.ID.Source.IsZero() && !svc.Members.Has(r.ID.Source) })
	}
	if len(lost)+len(own) == 0 {
		return nil, control.Errorf(control.CodeReplicaNotFound, "the disk at %s has no copies of a lost appliance.", d.Path).
			Hint(d.view.ListFromDisk())
	}
	if slices.ContainsFunc(lost, func(r inventory.Replica) bool { return r.Source != lost[0].Source }) {
		return nil, control.Usage("the disk at %s has the copies of several appliances. Choose the one that is lost.", d.Path).
			Hint(d.view.ListFromDisk()).Hint(shell.Command("sudo btrmesh pool adopt %s", d.Name)).
			Hint(shell.Command("sudo btrmesh appliance replace OLD %s", svc.Name()))
	}
	return append(lost, own...), nil
}

// takeOverDisk makes the disk at dir a pool of this appliance, with the replicas of the lost one as its own. It reports
// false for a disk that can only be read. Repeating it completes an interrupted call.
func (svc *Service) takeOverDisk(ctx context.Context, dir string) (bool, error) {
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
		if err := svc.reassign(ctx, r, svc.Me); err != nil {
			return false, err
		}
	}
	return true, nil
}

// inheritSetup learns the tasks and policies of the appliance that sent a replica to its own disk.
func (svc *Service) inheritSetup(disk *pools.Pool, r inventory.Replica) error {
	sender, err := certs.ParseID(r.Newest().Source)
	if err != nil {
		sender = r.ID.Source
	}
	setup := svc.Holders.InheritedSetup(disk, sender)
	if len(setup.Tasks) == 0 || sender == svc.Me {
		return nil
	}
	return svc.Inventory.Inherit(sender, setup.Tasks, setup.Policies)
}
