package btrfs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"

	"btrmesh/internal/machine/container"
)

// FileSystem is a mounted file system of any type.
type FileSystem struct {
	Path     string // its mount point
	Type     string // such as "ext4"
	Device   string // such as "/dev/sdb1" or "server:/export"
	IsSystem bool   // the root file system is the same one; in the container image, that of the host
	ReadOnly bool
}

// MountedFileSystems reads the mount table. It touches none of the file systems.
func MountedFileSystems() ([]FileSystem, error) {
	table, err := mountinfo.GetMounts(nil)
	if err != nil {
		return nil, fmt.Errorf("read the mount table: %w", err)
	}
	return fileSystemsIn(table), nil
}

// fileSystemsIn returns the last file system that was mounted at each path.
func fileSystemsIn(table []*mountinfo.Info) (disks []FileSystem) {
	var root mountinfo.Info
	for _, m := range table {
		if m.Mountpoint == "/" {
			root = *m
		}
	}
	for _, m := range table {
		disks = slices.DeleteFunc(disks, func(d FileSystem) bool { return d.Path == m.Mountpoint })
		if m.FSType == "autofs" {
			continue
		}
		isRoot := m.Major == root.Major && m.Minor == root.Minor
		if container.IsOwnRoot(root.Mountpoint) { // the engine may keep it in a data pool
			isRoot = m.Mountpoint == root.Mountpoint
		}
		disks = append(disks, FileSystem{
			Path: m.Mountpoint, Type: m.FSType, Device: m.Source,
			IsSystem: isRoot || container.IsSystemVolume(m.Mountpoint, m.Root),
			ReadOnly: m.Options == "ro" || strings.HasPrefix(m.Options, "ro,"),
		})
	}
	return disks
}
