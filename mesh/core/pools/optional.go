package pools

import (
	"context"
	"errors"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/receive"
)

// SnapshotAll calls [btrfs.Pool.SnapshotAll].
func (p *Pool) SnapshotAll(ctx context.Context, jobs []*btrfs.SnapshotJob, at time.Time) error {
	taker, ok := p.direct().Shares.(interface {
		SnapshotAll(context.Context, []*btrfs.SnapshotJob, time.Time)
	})
	if !ok {
		return errors.ErrUnsupported
	}
	taker.SnapshotAll(ctx, jobs, at)
	return nil
}

// Reassign calls [receive.Target.Reassign].
func (p *Pool) Reassign(ctx context.Context, replica receive.Replica, source string) error {
	target, ok := p.direct().Replicas.(interface {
		Reassign(context.Context, receive.Replica, string) error
	})
	if !ok {
		return errors.ErrUnsupported
	}
	return target.Reassign(ctx, replica, source)
}

// InodeFlags calls [btrfs.Pool.InodeFlags].
func (p *Pool) InodeFlags(ctx context.Context, s btrfs.Snapshot, since uint64) (btrfs.InodeFlags, error) {
	reader, ok := p.direct().Shares.(interface {
		InodeFlags(context.Context, btrfs.Snapshot, uint64) (btrfs.InodeFlags, error)
	})
	if !ok {
		return 0, errors.ErrUnsupported
	}
	return reader.InodeFlags(ctx, s, since)
}

// FindGaps calls [btrfs.Pool.FindGaps]. A pool without that method cannot leave files out, so it finds none.
func (p *Pool) FindGaps(ctx context.Context, share btrfs.Share, search btrfs.GapSearch) ([]btrfs.Gap, error) {
	finder, ok := p.direct().Shares.(interface {
		FindGaps(context.Context, btrfs.Share, btrfs.GapSearch) ([]btrfs.Gap, error)
	})
	if !ok {
		return nil, nil
	}
	return finder.FindGaps(ctx, share, search)
}

// reverter is implemented by pools that can revert a share in place.
type reverter interface {
	PlanRevert(context.Context, inplace.RevertRequest) (inplace.Reversion, error)
	Revert(context.Context, inplace.RevertRequest) (inplace.Reversion, error)
	CheckIdle(context.Context, btrfs.Share) error
}

// PlanRevert calls [inplace.Pool.PlanRevert].
func (p *Pool) PlanRevert(ctx context.Context, r inplace.RevertRequest) (inplace.Reversion, error) {
	pool, ok := inPlace(p.direct().Shares).(reverter)
	if !ok {
		return inplace.Reversion{}, errors.ErrUnsupported
	}
	return pool.PlanRevert(ctx, r)
}

// Revert calls [inplace.Pool.Revert].
func (p *Pool) Revert(ctx context.Context, r inplace.RevertRequest) (inplace.Reversion, error) {
	pool, ok := inPlace(p.direct().Shares).(reverter)
	if !ok {
		return inplace.Reversion{}, errors.ErrUnsupported
	}
	return pool.Revert(ctx, r)
}

// CheckIdle calls [btrfs.Pool.CheckIdle].
func (p *Pool) CheckIdle(ctx context.Context, share btrfs.Share) error {
	pool, ok := inPlace(p.direct().Shares).(reverter)
	if !ok {
		return errors.ErrUnsupported
	}
	return pool.CheckIdle(ctx, share)
}

// CheckFolderIdle calls [inplace.Pool.CheckFolderIdle].
func (p *Pool) CheckFolderIdle(ctx context.Context, share btrfs.Share, folder string) error {
	pool, ok := inPlace(p.Shares).(interface {
		CheckFolderIdle(context.Context, btrfs.Share, string) error
	})
	if !ok {
		return errors.ErrUnsupported
	}
	return pool.CheckFolderIdle(ctx, share, folder)
}

// PreviewIdle calls [btrfs.Pool.PreviewIdle].
func (p *Pool) PreviewIdle(ctx context.Context, share btrfs.Share, folder string) error {
	pool, ok := p.direct().Shares.(interface {
		PreviewIdle(context.Context, btrfs.Share, string) error
	})
	if !ok {
		return errors.ErrUnsupported
	}
	return pool.PreviewIdle(ctx, share, folder)
}

// RenameShare calls [btrfs.Pool.RenameShare].
func (p *Pool) RenameShare(name, to string) error {
	pool, ok := p.direct().Shares.(interface{ RenameShare(name, to string) error })
	if !ok {
		return errors.ErrUnsupported
	}
	return pool.RenameShare(name, to)
}

// UnrecordedUntil calls [btrfs.Pool.UnrecordedUntil]. A pool without that method has recorded all snapshots.
func (p *Pool) UnrecordedUntil(ctx context.Context, share btrfs.UUID, recorded uint64) (uint64, error) {
	pool, ok := p.direct().Shares.(interface {
		UnrecordedUntil(context.Context, btrfs.UUID, uint64) (uint64, error)
	})
	if !ok {
		return recorded, nil
	}
	return pool.UnrecordedUntil(ctx, share, recorded)
}
