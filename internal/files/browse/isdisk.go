package browse

import (
	"os"
	"path/filepath"

	"btrmesh/btrfs"
)

// IsBackupDisk reports whether a location is the absolute path of a pool, and not that of a vault.
func IsBackupDisk(location string) bool {
	if config, err := os.Stat(filepath.Join(location, "config")); !filepath.IsAbs(location) || (err == nil && !config.IsDir()) {
		return false
	}
	_, err := os.Lstat(filepath.Join(location, btrfs.DirName))
	return err == nil
}
