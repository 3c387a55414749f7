package shares

import (
	"btrmesh/btrfs"
	"btrmesh/internal/machine/rockstor"
	"btrmesh/state"
)

// PathsOf returns the paths by which patterns name a subvolume in every release. The first is empty if it is not mounted.
func PathsOf(subvolume btrfs.Share) []string {
	return []string{subvolume.Path, rockstor.MountPoint(subvolume.Name)}
}

// SubvolumesWithID returns the subvolumes of the share with an ID. That of a share without a record is its UUID.
func SubvolumesWithID(records []state.Share, id btrfs.UUID) (subvolumes []btrfs.UUID) {
	for _, s := range records {
		if s.ID == id {
			subvolumes = append(subvolumes, s.Subvolume)
		}
	}
	if len(subvolumes) == 0 {
		return []btrfs.UUID{id}
	}
	return subvolumes
}
