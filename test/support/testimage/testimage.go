// Package testimage creates the btrfs images of tests, in memory if the test runner offers some.
package testimage

import (
	"os"
	"path/filepath"
	"testing"

	"btrmesh/btrfs/image"
)

// DirVariable names the environment variable with a directory in memory. Each commit of an image on a disk also
// flushes that disk, which takes longer than the rest of many tests.
const DirVariable = "BTRMESH_TEST_IMAGES"

// Create is like [image.Create]. If [DirVariable] is set, path becomes a symbolic link to an image that lasts until the test ends.
func Create(tb testing.TB, path string, size int64, label string) error {
	tb.Helper()
	memory := os.Getenv(DirVariable)
	if memory == "" {
		return image.Create(path, size, label)
	}
	dir, err := os.MkdirTemp(memory, "") //nolint:usetesting // TempDir is on the disk
	if err != nil {
		return err
	}
	tb.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			tb.Error(err)
		}
	})
	file := filepath.Join(dir, "image")
	if err := image.Create(file, size, label); err != nil {
		return err
	}
	return os.Symlink(file, path)
}
