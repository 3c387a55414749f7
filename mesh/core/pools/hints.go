package pools

import (
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
)

// degraded returns a hint for mounting a pool with a missing disk.
func (v View) degraded() string {
	return "if that fails because a disk is missing: " + strings.Replace(v.Mount, "mount ", "mount -o degraded ", 1)
}

// ListFromDisk returns the command that lists the pool's replicas without the daemon.
func (v View) ListFromDisk() string {
	return shell.Command("sudo btrmesh replica list --from-disk %s", v.Path)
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

func adoptCommand(v View) string { return step.Adopt(v.Name).String() }

// mountCommand returns the command that mounts the pool, using its fstab entry if there is one.
func (f Facts) mountCommand(v View) string {
	device, path := "DEVICE", "DIRECTORY"
	if v.Path != "" {
		path = v.Path
	}
	if !v.UUID.IsZero() {
		device = "UUID=" + v.UUID.String()
	}
	if slices.Contains(f.Fstab, v.Path) {
		return shell.Command("sudo mount %s", path)
	}
	return shell.Command("sudo mount %s %s", device, path)
}

// mountWhole returns a hint for mounting the whole of a partly mounted pool.
func (f Facts) mountWhole(v View) string {
	path, before := v.Path, "mount the original subvolume, such as the top level: "
	switch {
	case len(f.Want) == 0:
		return before + mountTop(v.UUID, "DIRECTORY")
	case slices.Contains(f.Fstab, v.Path):
		return shell.Command("sudo umount %s && ", path) + v.Mount
	}
	return before + v.RemountTop()
}

// RemountTop returns the command that mounts the top level of the btrfs at v.Path in place of a subvolume.
func (v View) RemountTop() string {
	return shell.Command("sudo umount %s && ", v.Path) + mountTop(v.There.UUID, v.Path)
}

func mountTop(id btrfs.UUID, path string) string {
	return shell.Command("sudo mount -o subvolid=5 UUID=%s %s", id.String(), path)
}
