package container

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"btrmesh/internal/machine/mounts"
)

// Reasons why a file would not last.
var (
	ErrOwnLayer = errors.New("it is inside the container, and would be lost when the container is replaced")
	ErrInMemory = errors.New("it is in memory, and would be lost at a restart")
)

var memoryTypes = []string{"tmpfs", "ramfs", "rootfs", "devtmpfs"}

// CheckPersistent fails unless a file at path would outlast the container. The path need not exist.
// If it is a symbolic link, the file replaces the link. A final slash selects the link's target instead.
func CheckPersistent(path string) error {
	if !IsInside() {
		return nil
	}
	absolute, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	table, err := mounts.Read()
	if err != nil {
		return err
	}
	dir, base := filepath.Dir(absolute), filepath.Base(absolute)
	if strings.HasSuffix(path, "/") {
		dir, base = absolute, ""
	}
	return checkPersistent(table.Containing(filepath.Join(resolve(dir), base)))
}

func checkPersistent(m mounts.Mount) error {
	switch {
	case m.Path == "/":
		return ErrOwnLayer
	case slices.Contains(memoryTypes, m.Type):
		return ErrInMemory
	}
	return nil
}

// resolve follows the symbolic links in the part of an absolute path that exists.
func resolve(path string) string {
	if path == "/" {
		return path
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return filepath.Join(resolve(filepath.Dir(path)), filepath.Base(path))
}

// ownDirs contain the volumes for the configuration and the state, and the files that the engine mounts.
var ownDirs = []string{"/etc", "/usr", "/var/lib/btrmesh"}

// IsSystemVolume reports whether a mount is a part of the host's system, although it looks like a further disk in the
// container. folder is the directory that it shows, from the top of its file system.
func IsSystemVolume(mountPoint, folder string) bool {
	isAbove := func(dir string) bool { return contains(dir, mountPoint) }
	switch {
	case !IsInside(), folder == "/":
		return false
	case slices.Contains(mounts.DiskParents, mountPoint), slices.ContainsFunc(ownDirs, isAbove):
		return true
	}
	isEmptyMountPoint := strings.HasSuffix(folder, mountPoint) // such as /mnt/usb or /@/mnt/usb
	return isEmptyMountPoint && slices.ContainsFunc(mounts.DiskParents, isAbove)
}

// RootMatcher returns a function that reports whether an absolute path leads to the container's own root, as one in a
// volume can. That function does no I/O, and is usable even with an error.
func RootMatcher() (func(path string) bool, error) {
	never := func(string) bool { return false }
	if !IsInside() {
		return never, nil
	}
	table, err := mounts.Read()
	if err != nil {
		return never, err
	}
	root := table.Locate("/")
	return func(path string) bool { return path != "" && table.Locate(path) == root }, nil
}

// IsolatedVolumes returns the volumes for disks that the host's mounts and unmounts do not reach. places are the paths
// of the pools and vaults.
func IsolatedVolumes(places []string) ([]string, error) {
	if !IsInside() {
		return nil, nil
	}
	table, err := mounts.Read()
	if err != nil {
		return nil, err
	}
	return isolatedVolumes(table, places), nil
}

func isolatedVolumes(table mounts.Table, places []string) (volumes []string) {
	for _, m := range table {
		holdsPlace := slices.ContainsFunc(places, func(place string) bool { return contains(m.Path, place) })
		isForDisks := holdsPlace || slices.Contains(mounts.DiskParents, m.Path)
		isOwn := m.Path == "/" || m.Path == "/run"
		if isForDisks && !isOwn && !m.Receives {
			volumes = append(volumes, m.Path)
		}
	}
	return slices.DeleteFunc(slices.Clone(volumes), func(inner string) bool {
		return slices.ContainsFunc(volumes, func(outer string) bool { return outer != inner && contains(outer, inner) })
	})
}

func contains(dir, path string) bool {
	return mounts.Location{Path: dir}.Contains(mounts.Location{Path: path})
}
