package btrfstest

import (
	"context"
	"io"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

// Volumes is the interface that Suite tests: the methods of [btrfs.Pool] and [receive.Target] that
// the mesh relies on, plus helpers for changing shares.
type Volumes interface {
	Path() string
	Space() (btrfs.Space, error)
	Shares(ctx context.Context) ([]btrfs.Share, error)
	Share(ctx context.Context, name string) (btrfs.Share, error)
	Warnings(ctx context.Context, share btrfs.Share) ([]string, error)
	Generation(ctx context.Context, share btrfs.Share) (uint64, error)

	Snapshot(ctx context.Context, share btrfs.Share, task string, at time.Time) (btrfs.Snapshot, error)
	Snapshots(ctx context.Context) ([]btrfs.Snapshot, error)
	HoldSnapshot(ctx context.Context, s btrfs.Snapshot, task string) error
	ReleaseSnapshot(ctx context.Context, s btrfs.Snapshot, task string) error
	SweepSnapshots(ctx context.Context) ([]string, error)
	Planner

	Receive(ctx context.Context, s receive.Spec, r io.Reader) (receive.Received, error)
	Replicas(ctx context.Context) ([]receive.Replica, error)
	Find(ctx context.Context, source, share string) (receive.Replica, bool, error)
	Delete(ctx context.Context, replica receive.Replica, snap receive.Received) error
	Sweep(ctx context.Context) ([]string, error)
	Restore(ctx context.Context, snap receive.Received, name string) error
	Promote(ctx context.Context, replica receive.Replica, snap receive.Received, name string) (receive.Promotion, error)

	// CreateShare makes an empty share.
	CreateShare(name string) error
	// WriteFile sets the content of a file and makes the directories it needs.
	WriteFile(share, path string, data []byte) error
	// RemoveFile removes a file, and its directory if that becomes empty.
	RemoveFile(share, path string) error
	// Files reads all files of the subvolume at an absolute path.
	Files(path string) (map[string]string, error)
	// LeaveStaging creates the named entry in incoming/, as a crashed run would.
	LeaveStaging(name string) error
}

// Suite runs the conformance tests for an implementation of Volumes. Each call of open must return
// a new, empty pool.
func Suite(t *testing.T, open func(t *testing.T) Volumes) {
	t.Helper()
	for _, c := range []struct {
		name string
		run  func(*fixture)
	}{
		{"shares are listed by name", sharesAreListed},
		{"share lookup requires the exact name", shareIsFound},
		{"snapshots are listed in order with their holders", snapshotsAreListed},
		{"snapshot deletion is idempotent and spares others", snapshotIsDeleted},
		{"a name denotes one snapshot on both sides", namesAreNotReused},
		{"releasing the last hold deletes a snapshot", snapshotIsHeldByAll},
		{"a task holds snapshots of two shares with one name", namesakesAreHeld},
		{"holding a missing snapshot fails", holdMissingSnapshot},
		{"a share is unchanged until something is written", generationTracksChanges},
		{"a full stream makes a replica", fullStream},
		{"incremental streams update a replica", incrementalStreams},
		{"replicas of several sources are separate", severalSources},
		{"an estimate predicts the stream", estimatePredicts},
		{"invalid sends fail", sendErrors},
		{"an unexpected parent is rejected", wrongParent},
		{"an unexpected snapshot is rejected", wrongSnapshot},
		{"a snapshot is committed once", committedOnce},
		{"concurrent receives of one run are rejected", receivedOnceAtATime},
		{"an interrupted stream leaves nothing", brokenStream},
		{"a stream longer than allowed leaves nothing", longStream},
		{"a cancelled call does nothing", cancelledCalls},
		{"the newest committed snapshot is kept", newestIsKept},
		{"sweep removes staging and keeps committed snapshots", sweepRemovesStaging},
		{"a cascaded snapshot keeps its origin", cascadedSend},
		{"a restored snapshot is a share", restored},
		{"a promoted replica is marked and fails back incrementally", promoteAndFailBack},
		{"a revert does what its plan says", revertFollowsPlan},
		{"a cancelled revert can be finished", revertResumes},
		{"a revert leaves nested shares alone", revertSparesNested},
		{"invalid reverts fail", revertErrors},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(newFixture(t, open)) })
	}
}
