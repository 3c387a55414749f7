package btrfs

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// IsAutomounted reports whether an existing path is on a file system that is mounted on demand.
func IsAutomounted(path string) (bool, error) {
	resolved, err := filepath.EvalSymlinks(path)
	if err != nil {
		return false, err
	}
	triggers, err := mountinfo.GetMounts(triggersOf(resolved))
	if err != nil {
		return false, fmt.Errorf("read the mount table: %w", err)
	}
	return len(triggers) > 0, nil
}

// triggersOf selects the automount points at or above a path.
func triggersOf(path string) mountinfo.FilterFunc {
	return func(m *mountinfo.Info) (skip, stop bool) {
		return m.FSType != "autofs" || !strings.HasPrefix(path+"/", m.Mountpoint+"/"), false
	}
}
