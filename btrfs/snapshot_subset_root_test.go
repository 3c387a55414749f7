//go:build root

package btrfs_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"btrmesh/btrfs"
	"btrmesh/test/support/pooltest"
)

func TestSnapshotSubsets_MatchWholeListing(t *testing.T) {
	p := pooltest.NewPool(t, "")
	photos, music := pooltest.NewShare(t, p, "photos"), pooltest.NewShare(t, p, "music")
	check := func(step string, wantHeld int) {
		t.Helper()
		ofShare, err := p.SnapshotsOf(t.Context(), photos.UUID) // before the whole listing is known
		pooltest.Must(t, err)
		held, err := p.SnapshotsHeldBy(t.Context(), "t1", "t2")
		pooltest.Must(t, err)
		all, err := p.Snapshots(t.Context())
		pooltest.Must(t, err)
		if diff := cmp.Diff(btrfs.OfShare(all, photos.UUID), ofShare) + cmp.Diff(btrfs.OfTasks(all, "t1", "t2"), held); diff != "" {
			t.Errorf("%s (-whole +subset):\n%s", step, diff)
		}
		if len(held) != wantHeld {
			t.Errorf("%s: %d snapshots are held, want %d", step, len(held), wantHeld)
		}
	}
	check("empty", 0)
	first := pooltest.Snapshot(t, p, photos, "t1")
	pooltest.Snapshot(t, p, music, "t2")
	pooltest.Snapshot(t, p, music, "t3")
	pooltest.Must(t, p.HoldSnapshot(t.Context(), first, "t3"))
	time.Sleep(50 * time.Millisecond) // only then are the holds remembered
	check("few", 2)
	pooltest.Must(t, os.Remove(filepath.Join(p.Path(), btrfs.DirName, "send", "t1", first.Name)))
	check("a hold removed by hand", 1)
	for range 10 {
		pooltest.Snapshot(t, p, photos, "t1")
	}
	check("many", 11)
}
