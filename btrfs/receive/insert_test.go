package receive

import (
	"errors"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
)

// inserted returns snapshots with a new one in front of position i, which is also its parent.
func inserted(t *testing.T, snapshots []Received, i int, streamBytes int64) []Received {
	t.Helper()
	next := snapshots[i]
	id := btrfs.UUID{1, byte(len(snapshots)), byte(len(snapshots) >> 8)}
	s := Received{
		Snapshot: id, Before: next.Snapshot, Parent: next.Snapshot, StreamBytes: streamBytes, SizeBytes: next.SizeBytes + streamBytes,
	}
	if err := s.InsertInto(snapshots); err != nil {
		t.Fatal(err)
	}
	return slices.Insert(snapshots, i, s)
}

func twoCommits() []Received {
	at := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	return []Received{
		{Snapshot: btrfs.UUID{2}, Received: at, StreamBytes: 1000, SizeBytes: 1000, TotalBytes: 1000},
		{Snapshot: btrfs.UUID{3}, Received: at.Add(time.Microsecond), StreamBytes: 10, SizeBytes: 1010, TotalBytes: 1010},
	}
}

func TestSidecar_InsertIntoKeepsTheOrderInTheSmallestGap(t *testing.T) {
	snapshots := twoCommits()
	for range 500 {
		snapshots = inserted(t, snapshots, 1, 1)
	}
	for i := range snapshots[1:] {
		if !snapshots[i].Received.Before(snapshots[i+1].Received) {
			t.Fatalf("snapshot %d does not precede the next", i)
		}
	}
	stray := Sidecar{Before: btrfs.UUID{9}}
	if err := stray.InsertInto(snapshots); !errors.Is(err, ErrNoParent) {
		t.Errorf("an unknown successor gives %v", err)
	}
}

func TestReplica_UsageCountsInsertedDataOnce(t *testing.T) {
	r := Replica{Snapshots: inserted(t, inserted(t, twoCommits(), 0, 20), 0, 30)}
	if got := r.Usage(); got != 1060 {
		t.Errorf("usage = %d, want 1060", got)
	}
	today := Bin{Day: r.Snapshots[3].Received, Bytes: 5000, InsertedBytes: 5000}
	if got := r.UsageWith([]Bin{today}); got != 6060 {
		t.Errorf("usage with an inserted bin = %d, want 6060", got)
	}

	r.Snapshots[3].SizeBytes = 10 // it has deleted all files
	r.Snapshots = slices.Delete(r.Snapshots, 2, 3)
	if got := r.Usage(); got < 1060 {
		t.Errorf("usage without the parent of the insertions = %d, want at least 1060", got)
	}
}
