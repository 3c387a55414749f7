//go:build root

package receive_test

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
)

func TestAssembly_PublishesIntoMountedShareAndOverwritesNothing(t *testing.T) {
	pool := btrfstest.NewPool(t, btrfstest.PoolOptions{})
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	top, err := os.Open(pool.Path())
	check(err)
	defer top.Close() //nolint:errcheck // opened for reading
	check(btrfs.CreateSubvolume(top, "photos"))
	share := filepath.Join(pool.Path(), "photos")
	check(unix.Mount(share, share, "", unix.MS_BIND, ""))
	defer func() { check(unix.Unmount(share, unix.MNT_DETACH)) }()

	target := receive.NewTarget(pool, slog.New(slog.DiscardHandler))
	for _, want := range []error{nil, fs.ErrExist} {
		assembly, err := target.Assemble()
		check(err)
		for _, at := range []string{".", "inner"} {
			_, err := assembly.AddEmpty(at)
			check(err)
		}
		if err := assembly.Publish(t.Context(), "photos/raw"); !errors.Is(err, want) {
			t.Errorf("Publish returned %v, want %v", err, want)
		}
		check(assembly.Close())
	}
	_, err = os.Stat(filepath.Join(share, "raw/inner"))
	check(err)
	if left, err := os.ReadDir(filepath.Join(pool.Path(), btrfs.DirName, "incoming")); err != nil || len(left) > 0 {
		t.Errorf("the staging area has %v, %v", left, err)
	}
}
