package pools

import (
	"context"
	"errors"
	"path/filepath"

	"btrmesh/btrfs"
)

// RealPath returns the path of the pool without symbolic links. It returns [errors.ErrUnsupported] for a pool that is
// not in the mount table, such as a vault.
func (p *Pool) RealPath() (string, error) {
	if _, ok := p.direct().Shares.(*btrfs.Pool); !ok {
		return "", errors.ErrUnsupported
	}
	return Read(p, func() (string, error) { return filepath.EvalSymlinks(p.Path) })
}

// Identify calls [btrfs.Pool.Identify].
func (p *Pool) Identify(id uint64) (uuid btrfs.UUID, isDeleted bool, err error) {
	disk, ok := p.direct().Shares.(*btrfs.Pool)
	if !ok {
		return btrfs.UUID{}, false, errors.ErrUnsupported
	}
	return readPair(p, func() (btrfs.UUID, bool, error) { return disk.Identify(id) })
}

// surveyor finds the subvolumes that have data of their own.
type surveyor interface {
	NewerFiles(ctx context.Context, share btrfs.Share, than btrfs.Subvolume) (uint64, error)
	RecordWritten(name string) (btrfs.Subvolume, error)
	Unlisted(ctx context.Context) ([]btrfs.Unlisted, error)
}

var _ surveyor = (*btrfs.Pool)(nil)

// NewerFiles calls [btrfs.Pool.NewerFiles].
func (p *Pool) NewerFiles(ctx context.Context, share btrfs.Share, than btrfs.Subvolume) (uint64, error) {
	disk, ok := p.direct().Shares.(surveyor)
	if !ok {
		return 0, errors.ErrUnsupported
	}
	return Read(p, func() (uint64, error) { return disk.NewerFiles(ctx, share, than) })
}

// RecordWritten calls [btrfs.Pool.RecordWritten].
func (p *Pool) RecordWritten(name string) (btrfs.Subvolume, error) {
	disk, ok := p.direct().Shares.(surveyor)
	if !ok {
		return btrfs.Subvolume{}, errors.ErrUnsupported
	}
	return Read(p, func() (btrfs.Subvolume, error) { return disk.RecordWritten(name) })
}

// Unlisted calls [btrfs.Pool.Unlisted]. Other kinds of pool have no such subvolumes.
func (p *Pool) Unlisted(ctx context.Context) ([]btrfs.Unlisted, error) {
	disk, ok := p.direct().Shares.(surveyor)
	if !ok {
		return nil, nil
	}
	return Read(p, func() ([]btrfs.Unlisted, error) { return disk.Unlisted(ctx) })
}
