package pools

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// Disk is a mounted file system of any type.
type Disk struct {
	Path     string // its mount point
	Type     string // such as "ext4"
	Device   string // such as "/dev/sdb1" or "server:/export"
	IsSystem bool   // the root file system is the same one
	ReadOnly bool
}

// mountedDisks reads the mount table. It touches none of the file systems.
func mountedDisks() ([]Disk, error) {
	table, err := mountinfo.GetMounts(nil)
	if err != nil {
		return nil, fmt.Errorf("read the mount table: %w", err)
	}
	return disksIn(table), nil
}

// disksIn returns the last file system that was mounted at each path.
func disksIn(table []*mountinfo.Info) (disks []Disk) {
	var root mountinfo.Info
	for _, m := range table {
		if m.Mountpoint == "/" {
			root = *m
		}
	}
	for _, m := range table {
		disks = slices.DeleteFunc(disks, func(d Disk) bool { return d.Path == m.Mountpoint })
		if m.FSType == "autofs" {
			continue
		}
		disks = append(disks, Disk{
			Path: m.Mountpoint, Type: m.FSType, Device: m.Source,
			IsSystem: m.Major == root.Major && m.Minor == root.Minor, ReadOnly: m.Options == "ro" || strings.HasPrefix(m.Options, "ro,"),
		})
	}
	return disks
}
