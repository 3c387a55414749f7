package operation

import (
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
