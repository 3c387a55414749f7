//go:build root

package btrfs_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
)

func TestForeign_ListsUnmodifiedSnapshots(t *testing.T) {
	p := newPool(t, "")
	share := newShare(t, p, "photos")
	must(t, os.WriteFile(filepath.Join(p.Path(), "photos/a"), []byte("a"), 0o600))
	snapshot(t, p, share, "task") // btrmesh's own
	dir, source := openDir(t, p.Path()), openDir(t, filepath.Join(p.Path(), "photos"))
	must(t, btrfs.CreateSnapshot(dir, "writable", source, false))
	for _, name := range []string{"older", "changed", "newer"} {
		must(t, btrfs.CreateSnapshot(dir, name, source, true))
	}
	time.Sleep(20 * time.Millisecond) // ctime has a resolution of up to 10 ms
	changed := openDir(t, filepath.Join(p.Path(), "changed"))
	must(t, btrfs.SetReadOnly(changed, false))
	must(t, os.WriteFile(filepath.Join(p.Path(), "changed/a"), []byte("b"), 0o600))
	must(t, btrfs.SetReadOnly(changed, true))

	all := func(btrfs.Snapshot) bool { return true }
	found, err := p.Foreign(t.Context(), all)
	must(t, err)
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
