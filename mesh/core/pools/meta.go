package pools

import (
	"context"
	"errors"

	"btrmesh/btrfs"
)

// bookkeeper extends [Shares] with the operations that retention and dry runs need.
type bookkeeper interface {
	ReadMeta(name string) ([]byte, error)
	WriteMeta(name string, content []byte) error
	MountedSubvolumes() (map[uint64]bool, error)
	Estimate(ctx context.Context, share btrfs.Share, parent btrfs.UUID) (int64, error)
}

var _ bookkeeper = (*btrfs.Pool)(nil)

// ReadMeta calls [btrfs.Pool.ReadMeta].
func (p *Pool) ReadMeta(name string) ([]byte, error) {
	b, ok := p.direct().Shares.(bookkeeper)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return Read(p, func() ([]byte, error) { return b.ReadMeta(name) })
}

// WriteMeta calls [btrfs.Pool.WriteMeta].
func (p *Pool) WriteMeta(name string, content []byte) error {
	b, ok := p.direct().Shares.(bookkeeper)
	if !ok {
		return errors.ErrUnsupported
	}
	return b.WriteMeta(name, content)
}

// MountedSubvolumes calls [btrfs.Pool.MountedSubvolumes].
func (p *Pool) MountedSubvolumes() (map[uint64]bool, error) {
	b, ok := p.direct().Shares.(bookkeeper)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return b.MountedSubvolumes()
}

// Estimate calls [btrfs.Pool.Estimate].
func (p *Pool) Estimate(ctx context.Context, share btrfs.Share, parent btrfs.UUID) (int64, error) {
	b, ok := p.direct().Shares.(bookkeeper)
	if !ok {
		return 0, errors.ErrUnsupported
	}
	return Read(p, func() (int64, error) { return b.Estimate(ctx, share, parent) })
}

type contentMeasurer interface {
	ContentBytes(ctx context.Context, share btrfs.Share, parent btrfs.UUID) (int64, error)
}

var _ contentMeasurer = (*btrfs.Pool)(nil)

// ContentBytes calls [btrfs.Pool.ContentBytes].
func (p *Pool) ContentBytes(ctx context.Context, share btrfs.Share, parent btrfs.UUID) (int64, error) {
	m, ok := p.direct().Shares.(contentMeasurer)
	if !ok {
		return 0, errors.ErrUnsupported
	}
	return Read(p, func() (int64, error) { return m.ContentBytes(ctx, share, parent) })
}
