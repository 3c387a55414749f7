//go:build root

package receive_test

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/testtier"
)

// TestReceive_Cascade replicates a share from A to B, and B's replica to C.
//
//test:full
func TestReceive_Cascade(t *testing.T) {
	for _, f := range []format{formatV1, formatV2} {
		t.Run(f.name, func(t *testing.T) {
			a := newSite(t, compressed("zstd"), compressed("zstd"))
			b := a.onward(t)
			var parent, relayed btrfs.Snapshot
			for round := range uint64(testtier.Choose(5, 50)) {
				must(t, btrfstest.Mutate(a.dir(), 40+round, 200))
				snap := a.snapshot(t)
				got := a.receive(t, f, snap, parent)
				on := b.relay(t, a, got)
				if on.Origin != snap.UUID || !on.ReadOnly || !on.Time.Equal(snap.Time) {
					t.Errorf("forwarded %+v for %+v", on, snap)
				}
				there := b.receive(t, f, on, relayed)
				if there.Snapshot != snap.UUID || there.Parent != parent.UUID {
					t.Errorf("received %v on top of %v, want %v on %v",
						there.Snapshot, there.Parent, snap.UUID, parent.UUID)
				}
				wantSame(t, a.at(snap), b.data(t, there))
				parent, relayed = snap, on
			}
		})
	}
}

// onward returns a site whose source is the target pool of s.
func (s *site) onward(t *testing.T) *site {
	t.Helper()
	next := &site{source: s.pool, pool: btrfstest.NewPool(t, btrfstest.PoolOptions{}), id: "8BBBBBBBBBBB", now: s.now}
	next.target = receive.NewTarget(next.pool, discard())
	return next
}

// relay holds a received snapshot for a task and returns the snapshot to forward.
func (s *site) relay(t *testing.T, a *site, got receive.Received) btrfs.Snapshot {
	t.Helper()
	s.share = btrfs.Share{Name: shareName, ID: got.ID, UUID: got.UUID, Received: true}
	snap, err := s.source.Snapshot(t.Context(), s.share, "onward", got.Taken)
	must(t, err)
	return snap
}
