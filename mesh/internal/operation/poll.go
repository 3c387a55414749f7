package operation

import (
	"context"
	"time"
)

// pollInterval is how often a follower is updated.
const pollInterval = 500 * time.Millisecond

// Poll calls look at once and then twice a second until it says done, and as soon
// as what turned returns is closed.
func Poll(ctx context.Context, turned func() <-chan struct{}, look func() (done bool, err error)) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		news := turned() // before the look, or something could happen between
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
