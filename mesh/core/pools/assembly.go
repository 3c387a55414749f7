package pools

import (
	"context"
	"errors"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

// assembler extends [Replicas], which is a released interface and cannot gain methods.
type assembler interface {
	Assemble() (receive.Assembly, error)
	MarkPromoted(ctx context.Context, r receive.Replica, snap receive.Received, share btrfs.UUID, name string) (receive.Promotion, error)
	EndPromotion(ctx context.Context, r receive.Replica) error
}

var _ assembler = (*receive.Target)(nil)

// Assemble calls [receive.Target.Assemble].
func (p *Pool) Assemble() (receive.Assembly, error) {
	target, ok := p.direct().Replicas.(assembler)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return target.Assemble()
}

// MarkPromoted calls [receive.Target.MarkPromoted].
func (p *Pool) MarkPromoted(
	ctx context.Context, r receive.Replica, snap receive.Received, share btrfs.UUID, name string,
) (receive.Promotion, error) {
	target, ok := p.direct().Replicas.(assembler)
	if !ok {
		return receive.Promotion{}, errors.ErrUnsupported
	}
	return target.MarkPromoted(ctx, r, snap, share, name)
}

// EndPromotion calls [receive.Target.EndPromotion].
func (p *Pool) EndPromotion(ctx context.Context, r receive.Replica) error {
	target, ok := p.direct().Replicas.(assembler)
	if !ok {
		return errors.ErrUnsupported
	}
	return target.EndPromotion(ctx, r)
}
