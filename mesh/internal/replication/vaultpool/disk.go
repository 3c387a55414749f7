package vaultpool

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/internal/machine/blockdev"
)

// findDisk updates State.StoredOn, and the facts about the mount in Status. It follows measureSpace.
func (v *Vault) findDisk(ctx context.Context) error {
	storedOn := v.set.poolWithID(v.Status().localID)
	var isAutomounted bool
	var mountPoint string
	var beneath blockdev.Disk
	err := v.InDirectory(ctx, func(path string) (err error) {
		if disk, notBtrfs := btrfs.OpenPool(path); notBtrfs == nil {
			defer disk.Close() //nolint:errcheck // opened for reading
			storedOn = disk.UUID()
		}
		if mountPoint, err = btrfs.MountPoint(path); err != nil {
			return err
		}
		if beneath, err = blockdev.OfPath(path); err != nil {
			return err
		}
		isAutomounted, err = btrfs.IsAutomounted(path)
		return err
	})
	if err != nil {
		return err
	}
	v.changeStatus(func(s *Status) {
		s.IsAutomounted = isAutomounted
		s.mountPoint = mountPoint
		s.disk = beneath
	})
	if storedOn == v.State().StoredOn {
		return nil
	}
	return v.Update(func(s *State) { s.StoredOn = storedOn })
}

// poolWithID returns the pool that a server on this machine has named by an ID from statvfs(3), or zero. The server's
// paths say nothing, because it may run in a chroot or a container.
func (s *Set) poolWithID(id uint64) btrfs.UUID {
	if id == 0 || !s.isAppliance() {
		return btrfs.UUID{}
	}
	for _, pool := range s.Pools() {
		if pool.There.HasStatID(id) {
			return pool.There.UUID
		}
	}
	return btrfs.UUID{}
}
