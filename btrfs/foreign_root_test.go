//go:build root

package btrfs_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/test/support/pooltest"
)

func TestForeign_ListsUnmodifiedSnapshots(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "photos")
	pooltest.Must(t, os.WriteFile(filepath.Join(p.Path(), "photos/a"), []byte("a"), 0o600))
	pooltest.Snapshot(t, p, share, "task") // btrmesh's own
	dir, source := pooltest.OpenDir(t, p.Path()), pooltest.OpenDir(t, filepath.Join(p.Path(), "photos"))
	pooltest.Must(t, btrfs.CreateSnapshot(dir, "writable", source, false))
	for _, name := range []string{"older", "changed", "newer"} {
		pooltest.Must(t, btrfs.CreateSnapshot(dir, name, source, true))
	}
	time.Sleep(20 * time.Millisecond) // ctime has a resolution of up to 10 ms
	changed := pooltest.OpenDir(t, filepath.Join(p.Path(), "changed"))
	pooltest.Must(t, btrfs.SetReadOnly(changed, false))
	pooltest.Must(t, os.WriteFile(filepath.Join(p.Path(), "changed/a"), []byte("b"), 0o600))
	pooltest.Must(t, btrfs.SetReadOnly(changed, true))

	all := func(btrfs.Snapshot) bool { return true }
	found, err := p.Foreign(t.Context(), all)
	pooltest.Must(t, err)
	var names []string
	for _, s := range found {
		names = append(names, s.Name)
		if s.ShareUUID != share.UUID || !s.Foreign || s.Origin != info(t, p, s.Name).UUID {
			t.Errorf("found %+v", s)
		}
	}
	if !slices.Equal(names, []string{"newer", "older"}) {
		t.Errorf("found %q", names)
	}
	none, err := p.Foreign(t.Context(), func(btrfs.Snapshot) bool { return false })
	if len(none) > 0 || err != nil {
		t.Errorf("with a filter that rejects all: %v, %v", none, err)
	}
}
