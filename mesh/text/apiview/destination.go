package apiview

import (
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
)

// Destinations lists the vaults, pools and disks that could take copies and get none, in that order. sources names
// the pools that have shares.
func (svc *Service) Destinations(sources []string) []control.Destination {
	disks, err := svc.Pools.Disks()
	if err != nil {
		svc.Log.Warn("disks not listed", "err", err)
	}
	inv := svc.Inventory.Current()
	return destinations(svc.Pools.Places(), disks, len(sources) > 0, func(pool string) bool {
		isWriter := func(t inventory.Task) bool { return t.Target == svc.Me && t.TargetPool == pool && t.Phase.Runs() }
		return slices.Contains(sources, pool) || slices.ContainsFunc(inv.Tasks(), isWriter)
	})
}

// destinations offers pools only if hasShares, because an empty one may otherwise be meant for the shares.
func destinations(places []pools.View, disks []btrfs.FileSystem, hasShares bool, isUsed func(pool string) bool) []control.Destination {
	var vaults, btrfsDisks, otherDisks []control.Destination
	for _, v := range places {
		isSystem := slices.ContainsFunc(disks, func(d btrfs.FileSystem) bool { return d.Path == v.Path && d.IsSystem })
		hasVault := slices.ContainsFunc(places, func(other pools.View) bool { return !other.StoredOn.IsZero() && other.StoredOn == v.UUID })
		switch name, isVault := model.VaultOf(v.Name); {
		case !v.IsOpen() || isUsed(v.Name):
		case isVault:
			vaults = append(vaults, control.Destination{To: name, Kind: control.DestinationVault, Pool: v.Name})
		case hasShares && !isSystem && !hasVault:
			btrfsDisks = append(btrfsDisks, control.Destination{To: v.Path, Kind: control.DestinationPool, Pool: v.Name})
		}
	}
	for _, d := range disks {
		hasVault := slices.ContainsFunc(places, func(v pools.View) bool { return v.IsOpen() && nesting.Contains(d.Path, v.Path) })
		if isSpareDisk(d) && !hasVault {
			otherDisks = append(otherDisks, control.Destination{To: d.Path, Kind: control.DestinationDisk, FileSystem: d.Type})
		}
	}
	return slices.Concat(vaults, btrfsDisks, otherDisks)
}

// isSpareDisk reports whether d looks like a disk that the owner has mounted, and needs a vault to take copies.
func isSpareDisk(d btrfs.FileSystem) bool {
	isOwners := slices.ContainsFunc(inventory.DiskParents, func(parent string) bool { return nesting.Contains(parent, d.Path) })
	return isOwners && strings.HasPrefix(d.Device, "/dev/") && d.Type != "btrfs" && !d.IsSystem && !d.ReadOnly
}
