package backend

import (
	"context"
	"time"

	"btrmesh/internal/support/jitter"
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

// Wait pauses after a failure, and reports whether another attempt should follow.
func (b *Backoff) Wait(ctx context.Context) bool {
	if b.deadline.IsZero() {
		b.deadline = time.Now().Add(b.Patience)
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
