//go:build root

package btrfs_test

import (
	"os"
	"testing"

	"golang.org/x/sync/errgroup"

	"btrmesh/btrfs"
	"btrmesh/test/support/pooltest"
)

func TestClaim_RecordsOwner(t *testing.T) {
	p := pooltest.NewPool(t, "")
	for _, want := range []string{"", "peer:a", "peer:b"} {
		if want != "" {
			pooltest.Must(t, p.Claim(want))
		}
		if m := btrfs.MountAt(p.Path()); m.Err != nil || m.Owner != want || m.Used != (want != "") {
			t.Errorf("mount is %+v, want owner %q", m, want)
		}
		if _, err := os.Stat(p.Path() + "/.btrmesh"); want == "" && !os.IsNotExist(err) {
			t.Error("MountAt created .btrmesh")
		}
	}
}

func TestClaim_Concurrent(t *testing.T) {
	p := pooltest.NewPool(t, "")
	var g errgroup.Group
	for range 20 {
		g.Go(func() error { return p.Claim("peer:a") })
	}
	pooltest.Must(t, g.Wait())
}
