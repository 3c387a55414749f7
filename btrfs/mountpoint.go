package btrfs

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// MountPoint returns the mount point of the file system on which an absolute path is, or would be created.
func MountPoint(path string) (string, error) {
	resolved, err := filepath.EvalSymlinks(path)
	if errors.Is(err, fs.ErrNotExist) {
		return MountPoint(filepath.Dir(path))
	}
	if err != nil {
		return "", err
	}
	mounts, err := mountinfo.GetMounts(func(m *mountinfo.Info) (skip, stop bool) {
		return !strings.HasPrefix(resolved+"/", m.Mountpoint+"/"), false
	})
	if err != nil {
		return "", fmt.Errorf("read the mount table: %w", err)
	}
	point := "/"
	for _, m := range mounts {
		if len(m.Mountpoint) > len(point) {
			point = m.Mountpoint
		}
	}
	return point, nil
}
