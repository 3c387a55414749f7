package pools

import (
	"context"

	"btrmesh/btrfs"
)

// subsets are the listings that do not read the whole pool. Snapshots may implement them.
type subsets interface {
	SnapshotsOf(ctx context.Context, share btrfs.UUID) ([]btrfs.Snapshot, error)
	SnapshotsHeldBy(ctx context.Context, tasks ...string) ([]btrfs.Snapshot, error)
	HasReceived(origins []btrfs.UUID) (bool, error)
	ForeignOf(ctx context.Context, share btrfs.UUID) ([]btrfs.Snapshot, error)
	IsAlone(ctx context.Context, subvolume btrfs.UUID) (bool, error)
}

var _ subsets = (*btrfs.Pool)(nil)

// SnapshotsOf lists the source snapshots of one share, without their holders.
func (p *Pool) SnapshotsOf(ctx context.Context, share btrfs.UUID) ([]btrfs.Snapshot, error) {
	if direct, ok := p.direct().Snapshots.(subsets); ok {
		return Read(p, func() ([]btrfs.Snapshot, error) { return direct.SnapshotsOf(ctx, share) })
	}
	all, err := p.Snapshots.Snapshots(ctx)
	return btrfs.OfShare(all, share), err
}

// SnapshotsHeldBy lists the source snapshots that any of the tasks holds, without their other holders.
func (p *Pool) SnapshotsHeldBy(ctx context.Context, tasks ...string) ([]btrfs.Snapshot, error) {
	if direct, ok := p.direct().Snapshots.(subsets); ok {
		return Read(p, func() ([]btrfs.Snapshot, error) { return direct.SnapshotsHeldBy(ctx, tasks...) })
	}
	all, err := p.Snapshots.Snapshots(ctx)
	return btrfs.OfTasks(all, tasks...), err
}

// MayHaveReceived reports false if neither btrmesh nor another tool has received one of the origins here.
func (p *Pool) MayHaveReceived(origins []btrfs.UUID) (bool, error) {
	if direct, ok := p.direct().Snapshots.(subsets); ok {
		return direct.HasReceived(origins)
	}
	return true, nil
}

// MayHaveRelatives reports false if a share has no ancestor, and no descendants but its own read-only snapshots.
func (p *Pool) MayHaveRelatives(ctx context.Context, share btrfs.UUID) (bool, error) {
	direct, ok := p.direct().Snapshots.(subsets)
	if !ok {
		return true, nil
	}
	isAlone, err := direct.IsAlone(ctx, share)
	return !isAlone, err
}

// versioned extends [Shares].
type versioned interface {
	Version() (btrfs.Version, error)
}

var _ versioned = (*btrfs.Pool)(nil)

// Version calls [btrfs.Pool.Version]. It returns false for a pool without that method.
func (p *Pool) Version() (_ btrfs.Version, isVersioned bool, _ error) {
	v, ok := p.direct().Shares.(versioned)
	if !ok {
		return btrfs.Version{}, false, nil
	}
	version, err := Read(p, v.Version)
	return version, true, err
}
