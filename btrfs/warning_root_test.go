//go:build root

package btrfs_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/test/support/pooltest"
)

func TestFolders_ListsPlainDirectories(t *testing.T) {
	p := pooltest.NewPool(t, "")
	pooltest.NewShare(t, p, "photos")
	for _, dir := range []string{"photos/2026", "Scans/2026", "empty", ".hidden/x"} {
		pooltest.Must(t, os.MkdirAll(filepath.Join(p.Path(), dir), 0o700))
	}
	pooltest.Must(t, os.WriteFile(filepath.Join(p.Path(), "file"), []byte("x"), 0o600))
	if got := btrfs.Folders(p.Path()); !slices.Equal(got, []string{"Scans"}) {
		t.Errorf("Folders() = %q, want only Scans", got)
	}
}
