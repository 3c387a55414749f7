// Package throttle spreads a transfer evenly over time, so that its bandwidth limits hold in every second.
package throttle

import (
	"context"
	"time"

	"golang.org/x/time/rate"
)

const (
	piecesPerSecond = 10
	maxPiece        = 16 << 10 // one TLS record; small pieces let transfers share a limit fairly

	burstsPerSecond = 5
	maxBurst        = 134 << 10 // makes up for late timers at high rates
)

// New returns a limiter in bytes per second; 0 means unlimited.
func New(bytesPerSecond int64) *rate.Limiter {
	limiter := rate.NewLimiter(rate.Inf, maxBurst)
	Set(limiter, bytesPerSecond)
	return limiter
}

// Set changes a limit, also for running transfers; 0 means unlimited. An idle limiter saves up a fifth of a second at most.
func Set(limiter *rate.Limiter, bytesPerSecond int64) {
	limit := rate.Inf
	if bytesPerSecond > 0 {
		limit = rate.Limit(bytesPerSecond)
	}
	if limiter.Limit() != limit {
		limiter.SetLimit(limit)
		limiter.SetBurst(int(max(min(limit/burstsPerSecond, maxBurst), 1)))
	}
}

// Limits are the limiters that all apply to one transfer.
type Limits []*rate.Limiter

// Lowest returns the lowest limit in bytes per second; 0 means unlimited.
func (l Limits) Lowest() int64 {
	lowest := rate.Inf
	for _, limiter := range l {
		lowest = min(lowest, limiter.Limit())
	}
	if lowest == rate.Inf {
		return 0
	}
	return int64(lowest)
}

// Piece returns how many of the given bytes may travel at once.
func (l Limits) Piece(bytes int) int {
	lowest := l.Lowest()
	if lowest == 0 {
		return bytes
	}
	return min(bytes, int(max(min(lowest/piecesPerSecond, maxPiece), 1)))
}

// Wait blocks until all limits allow a number of bytes, which may exceed their bursts.
func (l Limits) Wait(ctx context.Context, bytes int) error {
	for _, limiter := range l {
		if err := wait(ctx, limiter, bytes); err != nil {
			return err
		}
	}
	return nil
}

func wait(ctx context.Context, limiter *rate.Limiter, bytes int) error {
	for bytes > 0 && limiter.Limit() != rate.Inf && ctx.Err() == nil {
		step := min(bytes, limiter.Burst())
		reserved := limiter.ReserveN(time.Now(), step)
		if !reserved.OK() { // Set has just lowered the burst
			continue
		}
		bytes -= step
		select {
		case <-time.After(reserved.Delay()):
		case <-ctx.Done():
			reserved.Cancel()
		}
	}
	return ctx.Err()
}
