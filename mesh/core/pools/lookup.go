package pools

import (
	"context"
	"errors"

	"btrmesh/btrfs"
)

// finder looks up subvolumes by identity. It extends [Shares], which is a
// released interface and cannot gain methods.
type finder interface {
	Subvolume(uuid btrfs.UUID) (btrfs.Subvolume, error)
	ShareByUUID(ctx context.Context, uuid btrfs.UUID) (btrfs.Share, error)
}

var _ finder = (*btrfs.Pool)(nil)

// Subvolume calls [btrfs.Pool.Subvolume].
func (p *Pool) Subvolume(uuid btrfs.UUID) (btrfs.Subvolume, error) {
	f, ok := p.direct().Shares.(finder)
	if !ok {
		return btrfs.Subvolume{}, errors.ErrUnsupported
	}
	return Read(p, func() (btrfs.Subvolume, error) { return f.Subvolume(uuid) })
}

// ShareByUUID calls [btrfs.Pool.ShareByUUID].
func (p *Pool) ShareByUUID(ctx context.Context, uuid btrfs.UUID) (btrfs.Share, error) {
	f, ok := p.direct().Shares.(finder)
	if !ok {
		return btrfs.Share{}, errors.ErrUnsupported
	}
	return Read(p, func() (btrfs.Share, error) { return f.ShareByUUID(ctx, uuid) })
}
