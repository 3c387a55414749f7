//go:build root

package btrfs_test

import (
	"os"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/test/support/pooltest"
)

// Any other result would hide the work that is lost when the whole disk returns to an image.
func TestUnrecordedUntil_NeedsASignOfOtherRecords(t *testing.T) {
	top := pooltest.NewPool(t, "")
	pooltest.NewShare(t, top, "@")
	home := pooltest.NewShare(t, top, "@home")
	boot := func(root string) *btrfs.Pool {
		p, err := btrfs.OpenPool(top.Path() + "/" + root)
		pooltest.Must(t, err)
		t.Cleanup(func() { pooltest.Must(t, p.Close()) })
		return p
	}
	take := func(p *btrfs.Pool) uint64 {
		snap, err := p.Snapshot(t.Context(), home, "task", time.Now())
		pooltest.Must(t, err)
		pooltest.Must(t, os.WriteFile(top.Path()+"/@home/"+snap.UUID.String(), nil, 0o600))
		snapshotByHand(t, top, "@home", "timeshift-btrfs/"+snap.UUID.String(), true)
		return snap.OTransID
	}
	check := func(step string, p *btrfs.Pool, recorded, want uint64) {
		t.Helper()
		if got, err := p.UnrecordedUntil(t.Context(), home.UUID, recorded); got != want || err != nil {
			t.Errorf("%s: got %d, %v, want %d", step, got, err, want)
		}
	}
	original := boot("@")
	first := take(original)
	snapshotByHand(t, top, "@", "@saved", false)
	check("before a rollback", original, first, first)
	second := take(original)
	saved := boot("@saved")
	check("after it", saved, first, second)
	third := take(saved)
	check("after the next snapshot", saved, third, third)
}
