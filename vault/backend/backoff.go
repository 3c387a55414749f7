package backend

import (
	"context"
	"time"

	"btrmesh/internal/jitter"
)

const (
	firstPause   = 100 * time.Millisecond
	longestPause = 20 * time.Second
)

// Backoff paces the attempts at one request.
type Backoff struct {
	Patience time.Duration // how long attempts continue after the first failure

	deadline time.Time     // set by the first failure
	pause    time.Duration // upper bound of the next pause
}

type patienceKey struct{}

// LimitPatience returns a context whose failed requests are repeated for at most so long. Unlike a deadline, it does not
// interrupt a slow request.
func LimitPatience(ctx context.Context, limit time.Duration) context.Context {
	return context.WithValue(ctx, patienceKey{}, patienceWithin(ctx, limit))
}

func patienceWithin(ctx context.Context, patience time.Duration) time.Duration {
	if limit, isLimited := ctx.Value(patienceKey{}).(time.Duration); isLimited {
		return min(patience, limit)
	}
	return patience
}

// Wait pauses after a failure, and reports whether another attempt should follow.
func (b *Backoff) Wait(ctx context.Context) bool {
	if b.deadline.IsZero() {
		b.deadline = time.Now().Add(patienceWithin(ctx, b.Patience))
		b.pause = firstPause
	}
	left := time.Until(b.deadline)
	if left <= 0 {
		return false
	}
	jittered := b.pause/2 + jitter.New(b.deadline, left).UpTo(b.pause/2)
	b.pause = min(2*b.pause, longestPause)
	return Sleep(ctx, min(jittered, left)) == nil
}

// Sleep waits for d, or returns the error of ctx.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
