package pools

import (
	"context"
	"io"
	"os"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

// Shares provides access to a pool's shares and the state of its disks.
type Shares interface {
	Shares(ctx context.Context) ([]btrfs.Share, error)
	Share(ctx context.Context, name string) (btrfs.Share, error)
	Generation(ctx context.Context, share btrfs.Share) (uint64, error)
	Warnings(ctx context.Context, share btrfs.Share) ([]string, error)
	Freeze(ctx context.Context, share btrfs.Share) error
	Thaw(ctx context.Context, share btrfs.Share) error
	Changed(ctx context.Context, share btrfs.Share, since btrfs.Snapshot, limit int) ([]btrfs.ChangedFile, int, error)
	Referenced() (map[uint64]int64, error)
	Space() (btrfs.Space, error)
	Health() (btrfs.Health, error)
}

// Snapshots manages a pool's source snapshots and the holds that tasks have on them.
type Snapshots interface {
	Snapshot(ctx context.Context, share btrfs.Share, task string, at time.Time) (btrfs.Snapshot, error)
	Snapshots(ctx context.Context) ([]btrfs.Snapshot, error)
	Foreign(ctx context.Context, want func(btrfs.Snapshot) bool) ([]btrfs.Snapshot, error)
	IsAsTaken(ctx context.Context, s btrfs.Snapshot) (bool, error)
	HoldSnapshot(ctx context.Context, s btrfs.Snapshot, task string) error
	ReleaseSnapshot(ctx context.Context, s btrfs.Snapshot, task string) error
	SweepSnapshots(ctx context.Context) ([]string, error)
}

// Source plans send streams from a pool.
type Source interface {
	Plan(ctx context.Context, r btrfs.SendRequest) (btrfs.Plan, error)
}

// Replicas receives and manages the replicas in a pool.
type Replicas interface {
	Receive(ctx context.Context, s receive.Spec, r io.Reader) (receive.Received, error)
	Replicas(ctx context.Context) ([]receive.Replica, error)
	Find(ctx context.Context, source, share string) (receive.Replica, bool, error)
	Delete(ctx context.Context, replica receive.Replica, snapshot receive.Received) error
	DeleteAll(ctx context.Context, replica receive.Replica) error
	Restore(ctx context.Context, snapshot receive.Received, name string) error
	Try(ctx context.Context, snapshot receive.Received, check func(root *os.File) error) error
	Promote(ctx context.Context, replica receive.Replica, snapshot receive.Received, name string) (receive.Promotion, error)
	Sweep(ctx context.Context) ([]string, error)

	Bins(ctx context.Context, replica receive.Replica) ([]receive.Bin, error)
	SaveDeleted(ctx context.Context, replica receive.Replica, batch receive.Batch) error
	DeleteBin(ctx context.Context, replica receive.Replica, bin receive.Bin) error
}

// Checkpoints manages the resume points of interrupted receives.
type Checkpoints interface {
	Checkpoints(ctx context.Context, source, share string) ([]receive.Checkpoint, error)
	Unfinished(ctx context.Context) ([]receive.Unfinished, error)
	DiscardUnfinished(ctx context.Context, u receive.Unfinished) error
}

// Opened is the handle of an open pool.
type Opened interface {
	MountID() uint64
	ReadOnly() bool
	OpenUUID(subvolume btrfs.UUID) (*os.File, error) // to read a snapshot
	Claim(id string) error
	LayBy()
	Close() error
}

// Pool is an open pool with its local name, identity and operations. Tests substitute fakes for the
// interfaces.
type Pool struct {
	Name string
	Path string
	UUID btrfs.UUID
	Shares
	Snapshots
	Source
	Replicas
	Checkpoints
	Opened

	reader    *reader       // nil unless it comes from Look
	spaceLock chan struct{} // held during a space check; a run that fails the check holds it until it ends
}
