package rockstor

import (
	"os"
	"path"
	"slices"
	"syscall"

	"btrmesh/internal/machine/mounts"
)

// subvolumeInode is the inode number of the top directory of every subvolume.
const subvolumeInode = 256

// Subvolumes returns the names of the subvolumes in a directory on btrfs, as far as it can be read. It passes over mount
// points, such as /var on the system disk, which Rockstor does not take for shares.
func Subvolumes(table mounts.Table, dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // a broken pool must not block the restore of its shares to another
	for _, e := range entries {
		at := path.Join(dir, e.Name())
		if !e.IsDir() || slices.ContainsFunc(table, func(m mounts.Mount) bool { return m.Path == at }) {
			continue
		}
		var stat syscall.Stat_t
		if syscall.Lstat(at, &stat) == nil && stat.Ino == subvolumeInode {
			names = append(names, e.Name())
		}
	}
	return names
}
