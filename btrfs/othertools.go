package btrfs

import (
	"errors"
	"io"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/machine/rockstor"
)

// snapshotStores are the directories in which snapper, Rockstor and Timeshift keep snapshots, some of
// which are writable.
var snapshotStores = []string{".snapshots", "timeshift-btrfs"}

// inSnapshotStore also covers the directory through which a conversion passes its subvolume.
func inSnapshotStore(path string) bool {
	return slices.ContainsFunc(strings.Split(path, "/"), func(name string) bool {
		return slices.Contains(snapshotStores, name) || strings.HasPrefix(name, ConversionPrefix)
	})
}

// isStoredSnapshot reports whether s is in a snapshot store and does not stand in for a share, as openSUSE's root does.
// A hidden mount point only puts it on display, like /.snapshots or a snapshot that is visible in a Rockstor share.
// Rockstor also mounts the first snapshot of its replication, which is writable while it arrives.
func isStoredSnapshot(s Share, mountPoint string) bool {
	isHidden := mountPoint != "" && strings.HasPrefix(path.Base(mountPoint), ".")
	return inSnapshotStore(s.Name) && (!s.Mounted || isHidden || rockstor.IsReplicationSnapshot(s.Name))
}

// isReadOnlyCopy reports whether s is an old version of other data, such as a snapshot by btrbk.
func isReadOnlyCopy(s Subvolume) bool {
	return s.ReadOnly && (!s.ParentUUID.IsZero() || !s.ReceivedUUID.IsZero())
}

// holdsOnlySubvolumes reports whether name is a subvolume, or a directory that only leads to
// subvolumes, like btrbk's. It stops at the first other entry and updates no access time.
func holdsOnlySubvolumes(parent *os.File, name string) bool {
	dir, err := sys.OpenBeneath(parent, name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOATIME, 0)
	if err != nil {
		return false
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if CheckSubvolume(dir) == nil {
		return true
	}
	for empty := true; ; empty = false {
		names, err := dir.Readdirnames(1)
		if err != nil {
			return errors.Is(err, io.EOF) && !empty
		}
		if !holdsOnlySubvolumes(dir, names[0]) {
			return false
		}
	}
}

// privateMounts returns the mounts of anything below .btrmesh on the file system of pool.
func privateMounts(pool *mountinfo.Info) ([]*mountinfo.Info, error) {
	return mountinfo.GetMounts(func(m *mountinfo.Info) (skip, stop bool) {
		return m.Major != pool.Major || m.Minor != pool.Minor || !strings.Contains(m.Root, "/"+DirName+"/"), false
	})
}

// importedMounts returns the places where Rockstor has mounted subvolumes of btrmesh as shares. It
// names such a mount point after the subvolume's path in the pool.
func importedMounts(pool *mountinfo.Info) (paths []string, err error) {
	mounts, err := privateMounts(pool)
	for _, m := range mounts {
		if strings.Contains(m.Mountpoint, "/"+DirName+"/") {
			paths = append(paths, m.Mountpoint)
		}
	}
	return paths, err
}
