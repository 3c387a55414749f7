package pools

import (
	"context"
	"errors"

	"btrmesh/btrfs"
)

// genealogist extends [Shares].
type genealogist interface {
	Ancestry(ctx context.Context) (btrfs.Ancestry, error)
	CanBeParent(ctx context.Context, snapshot, relative btrfs.UUID, forked uint64) (bool, error)
}

var _ genealogist = (*btrfs.Pool)(nil)

// Ancestry calls [btrfs.Pool.Ancestry]. In a pool without that method, no subvolumes are related.
func (p *Pool) Ancestry(ctx context.Context) (btrfs.Ancestry, error) {
	g, ok := p.direct().Shares.(genealogist)
	if !ok {
		return btrfs.Ancestry{}, nil
	}
	return g.Ancestry(ctx)
}

// CanBeParent calls [btrfs.Pool.CanBeParent].
func (p *Pool) CanBeParent(ctx context.Context, snapshot, relative btrfs.UUID, forked uint64) (bool, error) {
	g, ok := p.direct().Shares.(genealogist)
	if !ok {
		return false, errors.ErrUnsupported
	}
	return g.CanBeParent(ctx, snapshot, relative, forked)
}
