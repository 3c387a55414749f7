package vaultpool

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/vault/repo"
)

// Pool returns the vault as a pool that holds only replicas. Listing them needs no request to the storage.
func (v *Vault) Pool() *pools.Pool {
	state := v.State()
	d := disk{noShares: noShares{v.name}, vault: v}
	return &pools.Pool{
		Name: v.PoolName(), Path: string(state.Location), UUID: state.poolUUID(),
		Shares: d, Snapshots: d, Source: d, Replicas: d, Checkpoints: d, Opened: d,
	}
}

// disk implements the operations of a pool that the catalog, the guard and the inventory need.
type disk struct {
	noShares
	vault *Vault
}

// MountID changes whenever the vault is loaded, so that the catalog reads its records again.
func (d disk) MountID() uint64 { return d.vault.instance }

func (d disk) ReadOnly() bool { return d.vault.State().TakenOverBy != "" }

func (d disk) Space() (btrfs.Space, error) {
	space := d.vault.Status().Space
	return btrfs.Space{Total: uint64(space.Total), Free: uint64(space.Free)}, nil
}

func (d disk) Replicas(context.Context) ([]receive.Replica, error) {
	if d.vault.State().Inherited.IsUnread {
		return d.vault.Replicas(), whyUnread(d.vault.Status().lock)
	}
	return d.vault.Replicas(), nil
}

// whyUnread explains why the snapshots of a vault that was taken over are unknown.
func whyUnread(lock *repo.LockedError) error {
	if lock == nil {
		return errors.New("its snapshots have not been listed yet")
	}
	remedy := phrase.Option("read files now with restore --from", "read its files on another machine")
	if lock.IsAppliance {
		remedy = "after vault unlock"
	}
	return fmt.Errorf("a program on %q, such as a prune, has locked it; if that has crashed, the lock expires at %s; "+
		"repeat the command then, or %s", lock.Host, lock.Expires().UTC().Format(time.RFC3339), remedy)
}

func (d disk) Find(_ context.Context, source, share string) (receive.Replica, bool, error) {
	if source != d.vault.set.Me.String() {
		return receive.Replica{}, false, nil
	}
	replica, found := d.vault.Replica(share)
	return replica, found, nil
}

func (d disk) Delete(ctx context.Context, _ receive.Replica, snap receive.Received) error {
	return d.vault.delete(ctx, snap.UUID)
}

func (d disk) DeleteAll(ctx context.Context, replica receive.Replica) error {
	var doomed []btrfs.UUID
	for _, snap := range replica.Snapshots {
		doomed = append(doomed, snap.UUID)
	}
	return d.vault.delete(ctx, doomed...)
}

// Subvolume also finds a snapshot that is missing, so that it keeps its pins in case it can be put back.
func (d disk) Subvolume(uuid btrfs.UUID) (btrfs.Subvolume, error) {
	if s, found := d.vault.snapshot(uuid); !found || s.Presence == deleting {
		return btrfs.Subvolume{}, fmt.Errorf("snapshot %s in vault %s: %w", uuid, d.vault.name, fs.ErrNotExist)
	}
	return btrfs.Subvolume{UUID: uuid}, nil
}

func (d disk) ReadNote(_ receive.Replica, snap receive.Received, name string) ([]byte, error) {
	s, _ := d.vault.snapshot(snap.UUID)
	return s.Notes[name], nil
}

func (d disk) WriteNote(_ receive.Replica, snap receive.Received, name string, content []byte) error {
	return d.vault.changeSnapshot(snap.UUID, func(s *snapshot) {
		if s.Notes == nil {
			s.Notes = map[string][]byte{}
		}
		s.Notes[name] = content
	})
}

func (d disk) RecordNames() ([]string, error) {
	d.vault.mu.Lock()
	defer d.vault.mu.Unlock()
	return slices.Collect(maps.Keys(d.vault.records)), nil
}

func (d disk) ReadRecord(name string) ([]byte, error) {
	d.vault.mu.Lock()
	defer d.vault.mu.Unlock()
	return d.vault.records[name], nil
}

// WriteRecord stores a record on this appliance. The next manifest takes it into the vault.
func (d disk) WriteRecord(name string, content []byte, _ bool) error {
	v := d.vault
	defer v.takeTurn()()
	if err := v.whileOpen(func() error { return writeFile(filepath.Join(v.dir, recordsDir, name), content) }); err != nil {
		return err
	}
	defer v.set.RequestAttention()
	v.mu.Lock()
	defer v.mu.Unlock()
	v.records[name] = content
	return nil
}

func (d disk) RemoveRecord(name string, _ bool) error {
	v := d.vault
	defer v.takeTurn()()
	if err := removeFile(filepath.Join(v.dir, recordsDir, name)); err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.records, name)
	return nil
}

// CountChanges compares the trees of two snapshots.
func (d disk) CountChanges(ctx context.Context, r btrfs.CountRequest) (btrfs.Changes, error) {
	losses, err := d.CountLosses(ctx, btrfs.LossRequest{CountRequest: r})
	return losses.Changes, err
}

// CountLosses takes no sample, because it could read only whole chunks. The source samples the same change.
func (d disk) CountLosses(ctx context.Context, r btrfs.LossRequest) (losses btrfs.Losses, err error) {
	err = d.vault.read(ctx, func(ctx context.Context, reader *repo.Reader) (err error) {
		if r.Before.IsZero() {
			losses.Changes, err = d.vault.countAll(ctx, reader, r.After)
		} else {
			losses, err = d.vault.countBetween(ctx, reader, r.CountRequest)
		}
		return err
	})
	if IsDamage(err) { // otherwise the guard would stop retention for as long as the damaged snapshot exists
		d.vault.set.Log.Warn("changes not counted", "vault", d.vault.name, "err", err)
		return btrfs.Losses{}, nil
	}
	return losses, err
}

// PlanRevert counts the files of one snapshot that another lacks, so that the guard can recognise a rollback.
func (d disk) PlanRevert(ctx context.Context, r inplace.RevertRequest) (inplace.Reversion, error) {
	changes, err := d.CountChanges(ctx, btrfs.CountRequest{Before: r.To, After: r.Share.UUID, Moved: r.Moved})
	return inplace.Reversion{Restored: changes.Deleted, Replaced: changes.Modified}, err
}

// delete deletes snapshots. Their data remains until the next prune.
func (v *Vault) delete(ctx context.Context, locals ...btrfs.UUID) error {
	defer v.Hold(ctx)()
	if err := v.read(ctx, v.reconcileOnce); err != nil { // another appliance may have taken over
		return err
	}
	for _, local := range locals { // first, so that nothing takes their absence for a loss
		if err := v.changeSnapshot(local, func(s *snapshot) { s.Presence = deleting }); err != nil {
			return err
		}
	}
	return v.finishDeletions(ctx, seq.Filter(v.allSnapshots(), func(s snapshot) bool { return slices.Contains(locals, s.Facts.Local) }))
}

// FinishDeletions deletes the files of the snapshots whose deletion has begun.
func (v *Vault) FinishDeletions(ctx context.Context) error {
	return v.finishDeletions(ctx, v.allSnapshots())
}

func (v *Vault) finishDeletions(ctx context.Context, snapshots []snapshot) error {
	for _, s := range snapshots {
		if s.Presence != deleting {
			continue
		}
		if err := v.use(ctx, func(r *repo.Repository) error { return r.Forget(ctx, s.files()...) }); err != nil {
			return err
		}
		if err := errors.Join(v.noteDeleted(), v.dropSnapshot(s)); err != nil {
			return err
		}
	}
	return nil
}
