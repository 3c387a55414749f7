package convert

import (
	"context"
	"errors"
	"maps"
	"slices"

	"btrmesh/btrfs/inplace"
	"btrmesh/mesh/core/pools"
)

// Unfinished is a share whose former folder may have writes that the share lacks.
type Unfinished struct {
	Pool, Share string
	Cause       error
}

// Unfinished lists the conversions whose last attempt failed after the swap.
func (svc *Service) Unfinished() []Unfinished {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return slices.Concat(slices.Collect(maps.Values(svc.unfinished))...)
}

// remember records the outcome of an attempt.
func (svc *Service) remember(pool *pools.Pool, share string, done inplace.Conversion, err error) {
	if len(done.Conflicts) > 0 {
		svc.Log.Warn("late versions kept beside newer files", "share", share, "paths", done.Conflicts)
	}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	list := slices.DeleteFunc(svc.unfinished[pool.UUID], func(u Unfinished) bool { return u.Share == share })
	if failure, ok := errors.AsType[*inplace.UnfinishedError](err); ok {
		list = append(list, Unfinished{Pool: pool.Name, Share: share, Cause: failure.Err})
	}
	svc.unfinished[pool.UUID] = list
}

// Resume settles the interrupted conversions in all pools.
func (svc *Service) Resume(ctx context.Context) error {
	var interrupted []pools.View
	var failures []error
	svc.Pools.Each(ctx, func(pool *pools.Pool) error { // an unread pool has its own warning
		pending, err := pool.PendingConversions()
		if len(pending) > 0 {
			interrupted = append(interrupted, svc.Pools.Of(pool.UUID, pool.Name))
		}
		failures = append(failures, err)
		return nil
	})
	for _, v := range interrupted {
		failures = append(failures, svc.resumeIn(ctx, v))
	}
	return errors.Join(failures...)
}

func (svc *Service) resumeIn(ctx context.Context, v pools.View) error {
	pool, leave, err := svc.enter(ctx, v)
	if err != nil {
		return err
	}
	defer leave()
	disk, err := converterOf(pool)
	if err != nil {
		return err
	}
	pending, err := disk.PendingConversions() // those that were running have ended
	if err != nil {
		return err
	}
	var failures []error
	for _, c := range pending {
		_, err := svc.settle(ctx, pool, disk, c, func(inplace.ConvertStep) {})
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}

func (svc *Service) settle(
	ctx context.Context, pool *pools.Pool, disk pools.Converter, c inplace.PendingConversion, report func(inplace.ConvertStep),
) (inplace.Conversion, error) {
	done, err := disk.SettleConversion(ctx, c, report)
	svc.remember(pool, c.Name, done, err)
	if err == nil {
		svc.Log.Info("interrupted conversion settled", "pool", pool.Name, "share", c.Name, "late", done.Late)
	}
	return done, err
}
