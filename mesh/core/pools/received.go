package pools

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

// Received returns the newest intact replica snapshot that want accepts, both as a share that can
// be relayed and as a snapshot. If there is none, the error wraps fs.ErrNotExist.
func (p *Pool) Received(ctx context.Context, source, name string, want func(receive.Received) bool) (btrfs.Share, receive.Received, error) {
	replica, _, err := p.Find(ctx, source, name)
	if err != nil {
		return btrfs.Share{}, receive.Received{}, err
	}
	for _, got := range slices.Backward(replica.Snapshots) {
		if got.Problem == "" && want(got) {
			return btrfs.Share{
				Name: name, Path: replica.Path, ID: got.ID, UUID: got.UUID, ReadOnly: true,
				Received: true, Referenced: -1,
			}, got, nil
		}
	}
	return btrfs.Share{}, receive.Received{}, fmt.Errorf("pool %s has no replica of %s: %w", p.Name, name, fs.ErrNotExist)
}

// BinAsSnapshot describes a bin of a replica like a snapshot of a subvolume with the same UUID, so that a task can return it.
// If there is none, the error wraps fs.ErrNotExist.
func (p *Pool) BinAsSnapshot(ctx context.Context, source, name string, id btrfs.UUID) (receive.Received, error) {
	replica, found, err := p.Find(ctx, source, name)
	if err != nil {
		return receive.Received{}, err
	}
	var bins []receive.Bin
	if found {
		if bins, err = p.Bins(ctx, replica); err != nil {
			return receive.Received{}, err
		}
	}
	for _, bin := range bins {
		if bin.UUID == id {
			return receive.Received{Share: name, ShareUUID: id, Snapshot: id, Taken: bin.Day, ID: bin.ID, UUID: id}, nil
		}
	}
	return receive.Received{}, fmt.Errorf("pool %s has no such deleted files of %s: %w", p.Name, name, fs.ErrNotExist)
}

// Any is a filter for [Pool.Received] that accepts every snapshot.
func Any(receive.Received) bool { return true }

// ForeignOf lists the snapshots of a share that other tools keep on its pool, newest first.
func (p *Pool) ForeignOf(ctx context.Context, share btrfs.UUID) ([]btrfs.Snapshot, error) {
	if direct, ok := p.direct().Snapshots.(subsets); ok {
		return direct.ForeignOf(ctx, share)
	}
	return p.Foreign(ctx, func(snap btrfs.Snapshot) bool { return snap.ShareUUID == share })
}

// ForeignReceived lists the copies of the known snapshots that other tools received into this pool,
// newest first.
func (p *Pool) ForeignReceived(ctx context.Context, known []btrfs.UUID) ([]btrfs.Snapshot, error) {
	return p.Foreign(ctx, func(snap btrfs.Snapshot) bool {
		return snap.Origin != snap.UUID && slices.Contains(known, snap.Origin)
	})
}

// ReleaseAll ends all holds of a task on source snapshots, and returns how many there were.
func (p *Pool) ReleaseAll(ctx context.Context, task string) (released int64, err error) {
	all, err := p.Snapshots.Snapshots(ctx)
	for _, snap := range all {
		if snap.HeldBy(task) {
			err = errors.Join(err, p.ReleaseSnapshot(ctx, snap, task))
			released++
		}
	}
	return released, err
}
