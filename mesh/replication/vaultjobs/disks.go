package vaultjobs

import (
	"context"
	"maps"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/ondisk"
	"btrmesh/internal/seq"
	"btrmesh/internal/stall"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/vault/backend"
)

// Inspect calls ondisk.Inspect with the keys of this appliance. It fails if the file system hangs.
func (svc *Service) Inspect(ctx context.Context, dir string) (ondisk.Contents, error) {
	known := svc.Vaults.Known()
	return stall.Do(ctx, svc.Pools.Mounts.At(dir), func() (ondisk.Contents, error) { return ondisk.Inspect(ctx, dir, known...) })
}

// InspectOnce is like Inspect for a mounted disk, but reads it only once while it stays mounted, so that it can sleep.
// It finds nothing on a disk that is slow.
func (svc *Service) InspectOnce(ctx context.Context, disk btrfs.FileSystem) ondisk.Contents {
	svc.mu.Lock()
	found, isRead := svc.contents[disk]
	svc.mu.Unlock()
	if isRead {
		return found
	}
	known := svc.Vaults.Known()
	found, isRead = stall.Try(svc.Pools.Mounts.At(disk.Path), func() ondisk.Contents {
		found, err := ondisk.Inspect(ctx, disk.Path, known...)
		if err != nil {
			svc.Log.Debug("disk not searched completely", "path", disk.Path, "err", err)
		}
		return found
	})
	if isRead && ctx.Err() == nil {
		svc.mu.Lock()
		defer svc.mu.Unlock()
		svc.contents[disk] = found
	}
	return found
}

// LocalDisks lists the mounted disks other than the system's. It reads only the mount table.
func (svc *Service) LocalDisks() []btrfs.FileSystem { return seq.Filter(svc.mounted(), isLocalDisk) }

func isLocalDisk(d btrfs.FileSystem) bool { return strings.HasPrefix(d.Device, "/dev/") && !d.IsSystem }

// mounted reads the mount table, and forgets the contents of the disks that have left it.
func (svc *Service) mounted() []btrfs.FileSystem {
	all, err := svc.Pools.Disks()
	if err != nil {
		svc.Log.Warn("disks not listed", "err", err)
	}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	maps.DeleteFunc(svc.contents, func(d btrfs.FileSystem, _ ondisk.Contents) bool { return !slices.Contains(all, d) })
	return all
}

// forgetContents makes InspectOnce read the disks again.
func (svc *Service) forgetContents() {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	clear(svc.contents)
}

// mountUnder returns the file system that contains a location, or zero.
func mountUnder(mounted []btrfs.FileSystem, at vaultpool.Location) (under btrfs.FileSystem) {
	for _, d := range mounted {
		if nesting.Contains(d.Path, string(at)) && len(d.Path) > len(under.Path) {
			under = d
		}
	}
	return under
}

// localDiskUnder is like mountUnder for the LocalDisks.
func localDiskUnder(mounted []btrfs.FileSystem, at vaultpool.Location) btrfs.FileSystem {
	under := mountUnder(mounted, at)
	if !isLocalDisk(under) {
		return btrfs.FileSystem{}
	}
	return under
}

// ProbeDirectories finds out which of the vaults in directories are there now, and where.
func (svc *Service) ProbeDirectories(ctx context.Context) {
	svc.forgetContents() // a disk may just have been swapped
	for _, v := range svc.Vaults.All() {
		switch {
		case !v.State().Location.IsDirectory():
		case v.View().IsOpen():
			v.ProbeBriefly(ctx)
		default: // its disk may just have been mounted
			v.Probe(ctx)
		}
		if moved := svc.follow(ctx, v); moved != nil {
			moved.Probe(ctx)
		}
	}
}

// Refresh calls vaultpool.Refresh, but lets untouched disks sleep. It also finds the vaults whose disks have new mount points.
func (svc *Service) Refresh(ctx context.Context) {
	vaultpool.Refresh(ctx, seq.Filter(svc.Vaults.All(), func(v *vaultpool.Vault) bool { return !svc.isUntouched(v) }))
	for _, v := range svc.Vaults.All() {
		if moved := svc.follow(ctx, v); moved != nil {
			moved.ProbeBriefly(ctx)
		}
	}
}

// isUntouched reports whether v is on an idle disk that has as much free space as at its last probe. The kernel knows
// that figure without reading the disk, and deleting any part of the vault changes it.
func (svc *Service) isUntouched(v *vaultpool.Vault) bool {
	disk, isIdle := svc.diskOf(v)
	if !isIdle {
		return false
	}
	isSame, hasAnswered := stall.Try(svc.Pools.Mounts.At(disk.Path), func() bool {
		free, _, err := backend.SpaceAt(disk.Path)
		return err == nil && free == v.Status().Space.Free
	})
	return isSame && hasAnswered
}

// follow looks for a missing vault on the mounted disks, and returns it at its new location, or nil. It passes over
// copies of the vault, which the owner may want to leave as they are.
func (svc *Service) follow(ctx context.Context, v *vaultpool.Vault) *vaultpool.Vault {
	if !v.IsMissing() || v.Status().Sessions > 0 {
		return nil
	}
	state := v.State()
	for _, disk := range svc.LocalDisks() {
		isSameKind := (disk.Type == "btrfs") == !state.StoredOn.IsZero()
		if !isSameKind || disk.ReadOnly {
			continue
		}
		for _, found := range svc.InspectOnce(ctx, disk).Vaults {
			if !v.Is(found) || found.Dir == string(state.Location) {
				continue
			}
			svc.forgetContents() // if the disk has left since, the vault must not be sent there again
			moved, err := svc.Vaults.Follow(ctx, v, found.Dir)
			if err != nil {
				svc.Log.Warn("vault not followed to its new mount point", "vault", v.Name(), "path", found.Dir, "err", err)
			}
			svc.Inventory.Expire()
			return moved
		}
	}
	return nil
}
