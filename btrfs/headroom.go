package btrfs

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// Headroom is the space that is left for the files in a directory.
type Headroom struct {
	Bytes  uint64
	Qgroup string // the quota group that sets the limit, such as "0/256"; empty if the file system does
}

// HeadroomAt returns how much can be written in a directory on any file system. It writes nothing, so the disk can sleep.
// On btrfs it includes the limits of quota groups, which statfs ignores. Without CAP_SYS_ADMIN, it sees only the subvolume's own group.
func HeadroomAt(path string) (room Headroom, err error) {
	defer sys.WrapError("read the free space of", path, &err)
	var stat unix.Statfs_t
	if err := unix.Statfs(path, &stat); err != nil {
		return Headroom{}, err
	}
	room = Headroom{Bytes: stat.Bavail * uint64(stat.Bsize)}
	if stat.Type != unix.BTRFS_SUPER_MAGIC {
		return room, nil
	}
	dir, err := os.Open(path)
	if err != nil {
		return Headroom{}, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	return room.withinQgroups(dir)
}

// withinQgroups reduces room to what the quota groups of a directory allow.
func (room Headroom) withinQgroups(dir *os.File) (Headroom, error) {
	info, err := readFSInfo(dir)
	if err != nil {
		return Headroom{}, err
	}
	subvolume, err := fstree.LookupDir(dir, fstree.InodeID{Number: fstree.RootInode})
	if err != nil {
		return Headroom{}, err
	}
	groups := []qgroupID{qgroupID(subvolume.Tree)}
	for i := 0; i < len(groups); i++ {
		group := groups[i]
		left, err := qgroupHeadroom(sysfsDirOf(info.fsid), group)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENODEV) { // quotas are off, or the group was just removed
			continue
		}
		if err != nil {
			return Headroom{}, err
		}
		if left < room.Bytes {
			room = Headroom{Bytes: left, Qgroup: group.String()}
		}
		parents, err := qgroupsAbove(dir, group)
		if err != nil && !errors.Is(err, unix.EPERM) {
			return Headroom{}, err
		}
		groups = append(groups, slices.DeleteFunc(parents, func(p qgroupID) bool { return slices.Contains(groups, p) })...)
	}
	return room, nil
}

// qgroupHeadroom returns the bytes that a group can still take. It reads sysfs, because the quota tree lacks the data that was
// written since the last commit. It ignores reserved metadata, which the kernel frees with a commit before it refuses a write.
func qgroupHeadroom(sysfsDir string, group qgroupID) (uint64, error) {
	read := func(name string) (uint64, error) {
		text, err := os.ReadFile(fmt.Sprintf("%s/qgroups/%s/%s", sysfsDir, strings.Replace(group.String(), "/", "_", 1), name))
		if err != nil {
			return 0, err
		}
		return strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
	}
	flags, err := read("limit_flags")
	if err != nil {
		return 0, err
	}
	left := uint64(math.MaxUint64)
	for _, kind := range []struct {
		flag uint64 // BTRFS_QGROUP_LIMIT_*
		name string
	}{{1 << 0, "referenced"}, {1 << 1, "exclusive"}} {
		if flags&kind.flag == 0 {
			continue
		}
		limit, err := read("max_" + kind.name)
		if err != nil {
			return 0, err
		}
		pending, err := read("rsv_data") // first, so that a commit in between cannot hide data
		if err != nil {
			return 0, err
		}
		used, err := read(kind.name)
		if err != nil {
			return 0, err
		}
		left = min(left, limit-min(limit, used+pending))
	}
	return left, nil
}
