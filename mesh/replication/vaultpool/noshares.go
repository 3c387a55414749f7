package vaultpool

import (
	"context"
	"io"
	"os"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/fail"
)

// noShares implements the operations of a pool that need btrfs. It lists nothing and refuses the rest.
type noShares struct{ vault string }

func (n noShares) refuse() error { return fail.NeedsBtrfs(n.vault) }

func (noShares) Shares(context.Context) ([]btrfs.Share, error)       { return nil, nil }
func (noShares) Snapshots(context.Context) ([]btrfs.Snapshot, error) { return nil, nil }
func (noShares) Referenced() (map[uint64]int64, error)               { return nil, nil }
func (noShares) MountedSubvolumes() (map[uint64]bool, error)         { return nil, nil }
func (noShares) Health() (btrfs.Health, error)                       { return btrfs.Health{}, nil }
func (noShares) Sweep(context.Context) ([]string, error)             { return nil, nil }
func (noShares) SweepSnapshots(context.Context) ([]string, error)    { return nil, nil }
func (noShares) Claim(string) error                                  { return nil }
func (noShares) Close() error                                        { return nil }
func (noShares) LayBy()                                              {}

// A vault has none of the files that a pool keeps in .btrmesh.

func (noShares) ReadMeta(string) ([]byte, error) { return nil, nil }
func (noShares) WriteMeta(string, []byte) error  { return nil }
func (noShares) RemoveMeta(string) error         { return nil }

func (noShares) Foreign(context.Context, func(btrfs.Snapshot) bool) ([]btrfs.Snapshot, error) {
	return nil, nil
}

func (noShares) Checkpoints(context.Context, string, string) ([]receive.Checkpoint, error) {
	return nil, nil
}

func (noShares) Unfinished(context.Context) ([]receive.Unfinished, error) { return nil, nil }

func (n noShares) DiscardUnfinished(context.Context, receive.Unfinished) error { return n.refuse() }

func (n noShares) Freeze(context.Context, btrfs.Share) error { return n.refuse() }

func (n noShares) Thaw(context.Context, btrfs.Share) error { return n.refuse() }

func (n noShares) CheckIdle(context.Context, btrfs.Share) error { return n.refuse() }

func (n noShares) HoldSnapshot(context.Context, btrfs.Snapshot, string) error { return n.refuse() }

func (n noShares) ReleaseSnapshot(context.Context, btrfs.Snapshot, string) error { return n.refuse() }

func (n noShares) Restore(context.Context, receive.Received, string) error { return n.refuse() }

func (n noShares) OpenUUID(btrfs.UUID) (*os.File, error) { return nil, n.refuse() }

func (n noShares) Generation(context.Context, btrfs.Share) (uint64, error) { return 0, n.refuse() }

func (n noShares) Warnings(context.Context, btrfs.Share) ([]string, error) { return nil, n.refuse() }

func (n noShares) IsAsTaken(context.Context, btrfs.Snapshot) (bool, error) { return false, n.refuse() }

func (n noShares) Plan(context.Context, btrfs.SendRequest) (btrfs.Plan, error) {
	return nil, n.refuse()
}

func (n noShares) Share(context.Context, string) (btrfs.Share, error) {
	return btrfs.Share{}, n.refuse()
}

func (n noShares) ShareByUUID(context.Context, btrfs.UUID) (btrfs.Share, error) {
	return btrfs.Share{}, n.refuse()
}

func (n noShares) Changed(context.Context, btrfs.Share, btrfs.Snapshot, int) ([]btrfs.ChangedFile, int, error) {
	return nil, 0, n.refuse()
}

func (n noShares) Estimate(context.Context, btrfs.Share, btrfs.UUID) (int64, error) {
	return 0, n.refuse()
}

func (n noShares) Snapshot(context.Context, btrfs.Share, string, time.Time) (btrfs.Snapshot, error) {
	return btrfs.Snapshot{}, n.refuse()
}

func (n noShares) Revert(context.Context, inplace.RevertRequest) (inplace.Reversion, error) {
	return inplace.Reversion{}, n.refuse()
}

func (n noShares) Receive(context.Context, receive.Spec, io.Reader) (receive.Received, error) {
	return receive.Received{}, n.refuse()
}

func (n noShares) Try(context.Context, receive.Received, func(*os.File) error) error {
	return n.refuse()
}

func (n noShares) Promote(context.Context, receive.Replica, receive.Received, string) (receive.Promotion, error) {
	return receive.Promotion{}, n.refuse()
}
