package throttle

import (
	"context"
	"io"
	"slices"

	"golang.org/x/time/rate"
)

type (
	limitsKey   struct{}
	observerKey struct{}
)

// With returns a context whose uploads also obey limiter, which may be nil.
func With(ctx context.Context, limiter *rate.Limiter) context.Context {
	if limiter == nil || slices.Contains(Of(ctx), limiter) {
		return ctx
	}
	return context.WithValue(ctx, limitsKey{}, append(slices.Clip(Of(ctx)), limiter))
}

// WithOnly is like With, but drops the limits of ctx.
func WithOnly(ctx context.Context, limiter *rate.Limiter) context.Context {
	return With(context.WithValue(ctx, limitsKey{}, Limits{}), limiter)
}

// Of returns the limits of a context.
func Of(ctx context.Context) Limits {
	limits, _ := ctx.Value(limitsKey{}).(Limits)
	return limits
}

// WithObserver returns a context whose uploads report how many of their bytes have left. Each attempt counts from zero,
// and an abandoned one may report late.
func WithObserver(ctx context.Context, observe func(sentBytes int64)) context.Context {
	return context.WithValue(ctx, observerKey{}, observe)
}

// Upload returns the body for one attempt at an upload. It obeys the limits of ctx, and reports to its observer.
// The caller must send each piece that it reads at once.
func Upload(ctx context.Context, body io.Reader) io.Reader {
	observe, _ := ctx.Value(observerKey{}).(func(int64))
	limits := Of(ctx)
	var sent int64
	return readerFunc(func(p []byte) (int, error) {
		n, readErr := body.Read(p[:limits.Piece(len(p))])
		if err := limits.Wait(ctx, n); err != nil {
			return 0, context.Cause(ctx)
		}
		sent += int64(n)
		if observe != nil {
			observe(sent)
		}
		return n, readErr
	})
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }
