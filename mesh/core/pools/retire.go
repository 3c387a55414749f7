package pools

import (
	"context"
	"errors"
	"time"

	"btrmesh/btrfs"
)

// eraser is implemented by pools whose private data can be removed.
type eraser interface {
	PrivateData(context.Context) (btrfs.PrivateData, error)
	ErasePrivateData(context.Context) error
}

// PrivateData calls [btrfs.Pool.PrivateData].
func (p *Pool) PrivateData(ctx context.Context) (btrfs.PrivateData, error) {
	pool, ok := p.direct().Shares.(eraser)
	if !ok {
		return btrfs.PrivateData{}, errors.ErrUnsupported
	}
	return pool.PrivateData(ctx)
}

// ErasePrivateData calls [btrfs.Pool.ErasePrivateData].
func (p *Pool) ErasePrivateData(ctx context.Context) error {
	pool, ok := p.direct().Shares.(eraser)
	if !ok {
		return errors.ErrUnsupported
	}
	return pool.ErasePrivateData(ctx)
}

// ErrBusy reports that the users of a pool did not leave in time.
var ErrBusy = errors.New("a run, restore or download still uses it")

// How long and how often Retire waits for the users of a pool.
const (
	retirePatience = time.Minute
	retireInterval = 50 * time.Millisecond
)

// Retire waits until nobody uses a pool, and calls erase while it keeps everybody out. Afterwards the pool
// is not written to until a task or grant refers to it.
func (p *Set) Retire(ctx context.Context, v View, erase func(*Pool) error) error {
	for start := time.Now(); ; {
		err := p.retireIfIdle(ctx, v, erase)
		if !errors.Is(err, ErrBusy) || time.Since(start) >= retirePatience {
			return err
		}
		select {
		case <-time.After(retireInterval):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (p *Set) retireIfIdle(ctx context.Context, v View, erase func(*Pool) error) error {
	l := p.poolUsage(v.UUID)
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if l.open != nil {
		return ErrBusy
	}
	defer func() { p.closeIdle(l, l.open) }()
	if !p.ensureOpen(l, v) {
		return &Error{v.Absent(unmounted, v.Mount)}
	}
	err := erase(l.open.Pool)
	l.swept = false
	p.Decide()
	return err
}
