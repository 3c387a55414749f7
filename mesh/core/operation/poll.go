package operation

import (
	"cmp"
	"context"
	"time"
)

// pollInterval is how often a follower is updated.
const pollInterval = 500 * time.Millisecond

// Poll calls look until it is done or fails: at once, twice a second, and whenever the channel
// from turned is closed.
func Poll(ctx context.Context, turned func() <-chan struct{}, look func() (done bool, err error)) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		news := turned() // before look, so that no change is missed
		if done, err := look(); done || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		case <-news:
		}
	}
}

// Watch runs work that ends with its request, and calls report at the pace of Poll meanwhile. An error of report
// cancels the work.
func Watch[R any](ctx context.Context, work func(context.Context) (R, error), report func() error) (R, error) {
	ctx, cancel := context.WithCancel(ctx)
	var result R
	var failure error
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		result, failure = work(ctx)
	}()
	err := Poll(ctx, func() <-chan struct{} { return ended }, func() (bool, error) {
		select {
		case <-ended:
			return true, nil
		default:
			return false, report()
		}
	})
	cancel()
	<-ended
	return result, cmp.Or(err, failure)
}
