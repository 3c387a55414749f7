//go:build root

package btrfs_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"btrmesh/btrfs"
	"btrmesh/test/support/pooltest"
)

// snapshotByHand takes a snapshot as another tool would. Both names are relative to the pool.
func snapshotByHand(t *testing.T, p *btrfs.Pool, of, name string, readOnly bool) {
	t.Helper()
	path := filepath.Join(p.Path(), name)
	pooltest.Must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	pooltest.Must(t, btrfs.CreateSnapshot(pooltest.OpenDir(t, filepath.Dir(path)), filepath.Base(path), pooltest.OpenDir(t, filepath.Join(p.Path(), of)), readOnly))
}

// addSubvolumes spreads the root tree over several leaves.
func addSubvolumes(t *testing.T, p *btrfs.Pool, prefix string, count int) {
	t.Helper()
	dir := pooltest.OpenDir(t, p.Path())
	for i := range count {
		pooltest.Must(t, btrfs.CreateSubvolume(dir, fmt.Sprint(prefix, i)))
	}
}

func TestIsAlone_FollowsChanges(t *testing.T) {
	p := pooltest.NewPool(t, "")
	photos, music := pooltest.NewShare(t, p, "photos"), pooltest.NewShare(t, p, "music")
	addSubvolumes(t, p, "other", 100)
	check := func(step string, subvolume btrfs.UUID, want bool) {
		t.Helper()
		if got, err := p.IsAlone(t.Context(), subvolume); got != want || err != nil {
			t.Errorf("%s: IsAlone = %v, %v, want %v", step, got, err, want)
		}
	}
	check("a new share", photos.UUID, true)
	check("an unknown subvolume", btrfs.UUID{1}, false)

	own := pooltest.Snapshot(t, p, photos, "task")
	snapshotByHand(t, p, "photos", "backup", true)
	check("read-only snapshots", photos.UUID, true)
	check("a snapshot", own.UUID, false)

	backup := pooltest.OpenDir(t, filepath.Join(p.Path(), "backup"))
	pooltest.Must(t, btrfs.SetReadOnly(backup, false))
	check("a snapshot made writable", photos.UUID, false)
	pooltest.Must(t, btrfs.SetReadOnly(backup, true))
	check("read-only again", photos.UUID, true)

	snapshotByHand(t, p, own.Path(), "grandchild", true)
	addSubvolumes(t, p, "later", 100)
	pooltest.Snapshot(t, p, music, "task")
	check("a snapshot of a snapshot, some transactions ago", photos.UUID, false)
	check("an unrelated share", music.UUID, true)

	snapshotByHand(t, p, "music", "clone", false)
	check("a clone", music.UUID, false)
}

func TestForeignOf_MatchesForeign(t *testing.T) {
	p := pooltest.NewPool(t, "")
	photos := pooltest.NewShare(t, p, "photos")
	pooltest.NewShare(t, p, "music")
	check := func(step string, wantCount int) {
		t.Helper()
		got, err := p.ForeignOf(t.Context(), photos.UUID)
		pooltest.Must(t, err)
		want, err := p.Foreign(t.Context(), func(s btrfs.Snapshot) bool { return s.ShareUUID == photos.UUID })
		pooltest.Must(t, err)
		if diff := cmp.Diff(want, got); diff != "" || len(got) != wantCount {
			t.Errorf("%s: found %d snapshots, want %d (-Foreign +ForeignOf):\n%s", step, len(got), wantCount, diff)
		}
	}
	check("none", 0)
	pooltest.Snapshot(t, p, photos, "task")
	snapshotByHand(t, p, "photos", "writable", false)
	snapshotByHand(t, p, "music", "unrelated", true)
	check("none that is usable", 0)

	snapshotByHand(t, p, "photos", "first", true)
	addSubvolumes(t, p, "other", 100)
	snapshotByHand(t, p, "photos", "other7/snapshots/second", true)
	check("one in another subvolume", 2)

	pooltest.Must(t, os.Rename(filepath.Join(p.Path(), "other7"), filepath.Join(p.Path(), "music/moved")))
	check("moved", 2)
	pooltest.Must(t, btrfs.DeleteByID(pooltest.OpenDir(t, p.Path()), info(t, p, "first").ID))
	check("deleted", 1)

	for i := range 70 { // more than the index takes before it is rebuilt
		snapshotByHand(t, p, "photos", fmt.Sprint("many/", i), true)
	}
	check("many", 71)
	snapshotByHand(t, p, "photos", "last", true)
	check("rebuilt", 72)
}

// Each subvolume that is read costs an allocation.
func TestForeignOfAndIsAlone_SkipUnrelatedSubvolumes(t *testing.T) {
	const unrelated = 1000
	p := pooltest.NewPool(t, "")
	addSubvolumes(t, p, "other", unrelated)
	photos := pooltest.NewShare(t, p, "photos")
	pooltest.Snapshot(t, p, photos, "task")
	pooltest.Snapshot(t, p, photos, "task") // the last transaction is always read again
	allocations := testing.AllocsPerRun(3, func() {
		_, err := p.ForeignOf(t.Context(), photos.UUID)
		pooltest.Must(t, err)
		_, err = p.IsAlone(t.Context(), photos.UUID)
		pooltest.Must(t, err)
	})
	if allocations >= unrelated {
		t.Errorf("%v allocations with %d unrelated subvolumes", allocations, unrelated)
	}
}
