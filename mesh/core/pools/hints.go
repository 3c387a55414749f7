package pools

import (
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
)

// degraded returns a hint for mounting a pool with a missing disk.
func (v View) degraded() hint.Hint {
	return hint.Shell("sudo mount -o degraded", v.Mount.Operands()...).Intro("if that fails because a disk is missing")
}

// ListFromDisk returns the command that lists the pool's replicas without the daemon.
func (v View) ListFromDisk() hint.Hint {
	return hint.ReplicaList.AsRoot().With("--from-disk", v.Path)
}

// PartlyMounted explains why a pool that is the mount of one subvolume has no shares.
func (v View) PartlyMounted() string {
	return fmt.Sprintf("pool %s has no shares, because only one subvolume of its btrfs is mounted at %s; "+
		"mount the whole file system and use that as the pool: %s", v.Name, v.Path, mountTop(v.UUID, "DIRECTORY"))
}

// advise completes the hints of the pools whose disks are not mounted.
func (p *Set) advise(views []View, meant []Meant) {
	for i, v := range views {
		isOwnDiskThere := !v.There.UUID.IsZero() && v.There.UUID == v.UUID
		if p.Advise == nil || v.State != control.PoolAbsent || isOwnDiskThere {
			continue
		}
		var instead View
		if !v.There.UUID.IsZero() {
			instead = v
		} else if found := namesakes(v.Name, views, meant); len(found) == 1 {
			instead = found[0]
		}
		views[i].Hints = p.Advise(v, instead)
	}
}

func adoptCommand(v View) hint.Hint { return step.Adopt(v.Name) }

// mountCommand returns the command that mounts the pool, using its fstab entry if there is one.
func (f Facts) mountCommand(v View) hint.Hint {
	device, path := "DEVICE", "DIRECTORY"
	if v.Path != "" {
		path = v.Path
	}
	if !v.UUID.IsZero() {
		device = "UUID=" + v.UUID.String()
	}
	if slices.Contains(f.Fstab, v.Path) {
		return hint.Shell("sudo mount %s", path)
	}
	return hint.Shell("sudo mount %s %s", device, path)
}

// mountWhole returns a hint for mounting the whole of a partly mounted pool.
func (f Facts) mountWhole(v View) hint.Hint {
	const intro = "mount the original subvolume, such as the top level"
	switch {
	case len(f.Want) == 0:
		return mountTop(v.UUID, "DIRECTORY").Intro(intro)
	case slices.Contains(f.Fstab, v.Path):
		return v.mountAgain()
	}
	return v.RemountTop().Intro(intro)
}

// RemountTop returns the command that mounts the top level of the btrfs at v.Path in place of a subvolume.
func (v View) RemountTop() hint.Hint {
	return hint.Shell("sudo umount", v.Path).Then(mountTop(v.There.UUID, v.Path))
}

func mountTop(id btrfs.UUID, path string) hint.Hint {
	return hint.Shell("sudo mount -o subvolid=5 UUID=%s %s", id.String(), path)
}

// mountAgain returns the hint that replaces what is mounted at the path of v with its pool.
func (v View) mountAgain() hint.Hint { return hint.Shell("sudo umount", v.Path).Then(v.Mount) }
