package vaultpool

import (
	"context"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/machine/blockdev"
	"btrmesh/internal/machine/mounts"
	"btrmesh/vault/backend"
)

// findDisk updates State.StoredOn, and the facts about the mount in Status. It follows measureSpace.
func (v *Vault) findDisk(ctx context.Context) error {
	var storedOn btrfs.UUID
	var isAutomounted bool
	var mountPoint string
	var beneath blockdev.Disk
	err := v.inLocalFileSystem(ctx, v.Status().serverMount, func(path string) (err error) {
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

// inLocalFileSystem is like InDirectory, but uses serverMount unless that is empty.
func (v *Vault) inLocalFileSystem(ctx context.Context, serverMount string, work func(path string) error) error {
	if serverMount == "" {
		return v.InDirectory(ctx, work)
	}
	return v.set.MountAt(serverMount).Run(ctx, func() error { return work(serverMount) })
}

// mountWithID returns a mount point of the file system that a server on this machine has named by its ID, or "". The
// server's paths say nothing, because it may run in a chroot or a container.
func (s *Set) mountWithID(ctx context.Context, id uint64) (string, error) {
	if id == 0 {
		return "", nil
	}
	table, err := mounts.Read()
	if err != nil {
		return "", err
	}
	for _, m := range table {
		isLocal := strings.HasPrefix(m.Source, "/dev/") || m.Type == "tmpfs"
		if !isLocal || m.Automatic { // a look would keep an automatic mount from expiring
			continue
		}
		var hasID bool
		err := s.MountAt(m.Path).Run(ctx, func() error {
			hasID = backend.HasID(m.Path, id)
			return nil
		})
		if err == nil && hasID { // the server has answered, so a mount that hangs is another one
			return m.Path, nil
		}
	}
	return "", context.Cause(ctx)
}
