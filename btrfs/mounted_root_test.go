//go:build root

package btrfs_test

import (
	"errors"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/test/support/pooltest"
)

// An unmount fails while a program uses the mount. The kernel's expiry mark shows whether one has.
func TestShares_TouchesNoOtherMount(t *testing.T) {
	p := pooltest.NewPool(t, "noatime")
	pooltest.NewShare(t, p, "photos")
	export := t.TempDir()
	pooltest.Must(t, unix.Mount(filepath.Join(p.Path(), "photos"), export, "", unix.MS_BIND, ""))
	t.Cleanup(func() { _ = unix.Unmount(export, unix.MNT_DETACH) }) // if the test fails
	if err := unix.Unmount(export, unix.MNT_EXPIRE); !errors.Is(err, unix.EAGAIN) {
		t.Fatalf("mark the mount for expiry: %v", err)
	}

	shares, err := p.Shares(t.Context())
	pooltest.Must(t, err)
	if len(shares) != 1 || !shares[0].Mounted {
		t.Errorf("got %+v, want one mounted share", shares)
	}
	if err := unix.Unmount(export, unix.MNT_EXPIRE); err != nil {
		t.Errorf("the listing has used the mount: %v", err)
	}
}
