package btrfs

import (
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// MountedSubvolumes returns the IDs of the pool's subvolumes that are mounted, whole or in part, in
// the mount namespace of this process.
func (p *Pool) MountedSubvolumes() (map[uint64]bool, error) {
	table, err := mountinfo.GetMounts(mountinfo.FSTypeFilter("btrfs"))
	if err != nil {
		return nil, fail("list mounts", mountTable, err)
	}
	ownID := p.MountID()
	own := slices.IndexFunc(table, func(m *mountinfo.Info) bool { return uint64(m.ID) == ownID })
	if own < 0 {
		return nil, fail("find mount of", p.path, fs.ErrNotExist)
	}
	mounted := map[uint64]bool{}
	for _, m := range table {
		_, value, _ := strings.Cut(m.VFSOptions, ",subvolid=")
		value, _, _ = strings.Cut(value, ",")
		id, err := strconv.ParseUint(value, 10, 64)
		if err == nil && m.Major == table[own].Major && m.Minor == table[own].Minor {
			mounted[id] = true
		}
	}
	return mounted, nil
}
