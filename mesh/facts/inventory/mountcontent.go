package inventory

import (
	"io/fs"
	"os"
	"slices"
	"strings"

	"btrmesh/internal/machine/blockdev"
	"btrmesh/internal/machine/mounts"
	"btrmesh/mesh/facts/coverage"
)

// observeContents fills m.Empty and m.Images for the mounts inside shares. It reads no disk or server, which might sleep or hang.
func observeContents(m *coverage.Machine) {
	for _, mount := range m.MountsInside() {
		leadsToOthers := slices.ContainsFunc(m.Mounts, func(other mounts.Mount) bool { return strings.HasPrefix(other.Path, mount.Path+"/") })
		switch {
		case leadsToOthers: // they have no finding of their own
		case mount.Type == "tmpfs", mount.Type == "ramfs":
			if hasNoFiles(mount.Path) {
				m.Empty = append(m.Empty, mount.Path)
			}
		case strings.HasPrefix(mount.Source, "/dev/loop"):
			image := blockdev.OfDevice(mount.Source).Image()
			if image != "" && !strings.HasSuffix(image, " (deleted)") {
				m.Images[mount.Path] = m.Mounts.Locate(image)
			}
		}
	}
}

// hasNoFiles reports whether dir is known to contain only directories, sockets and pipes, at any depth.
func hasNoFiles(dir string) bool {
	return fs.WalkDir(os.DirFS(dir), ".", func(_ string, e fs.DirEntry, err error) error {
		if err == nil && e.Type()&(fs.ModeDir|fs.ModeSocket|fs.ModeNamedPipe) == 0 {
			return fs.ErrExist
		}
		return err
	}) == nil
}
