package s3

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"
)

const (
	firstPause   = 100 * time.Millisecond
	longestPause = 20 * time.Second
)

// backoff paces the attempts at one request.
type backoff struct {
	patience time.Duration
	deadline time.Time     // set by the first failure
	pause    time.Duration // upper bound of the next pause
}

// wait pauses after a failure, and reports whether another attempt should follow.
func (b *backoff) wait(ctx context.Context) bool {
	if b.deadline.IsZero() {
		b.deadline = time.Now().Add(b.patience)
		b.pause = firstPause
	}
	left := time.Until(b.deadline)
	if left <= 0 {
		return false
	}
	jittered := b.pause/2 + rand.N(b.pause/2)
	b.pause = min(2*b.pause, longestPause)
	return sleep(ctx, min(jittered, left)) == nil
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// do repeats an idempotent call to minio-go until it succeeds, fails permanently or exhausts the patience.
func (b *Bucket) do(ctx context.Context, operation string, call func(context.Context) error) error {
	pauses := backoff{patience: b.patience}
	for ctx.Err() == nil {
		attempt, x := b.newExchange(ctx)
		err := call(attempt)
		if err == nil {
			return nil
		}
		failed := b.explain(err, x)
		retry := failed.isTemporary && pauses.wait(ctx)
		if !retry && ctx.Err() == nil {
			return fmt.Errorf("%s: %w", operation, failed)
		}
	}
	return fmt.Errorf("%s: %w", operation, ctx.Err())
}
