package readahead

import "context"

type onDemandKey struct{}

// OnDemand returns the context for a reader that may stop after the start of a file. A vault then downloads each blob
// only when it is needed.
func OnDemand(ctx context.Context) context.Context {
	return context.WithValue(ctx, onDemandKey{}, true)
}

// IsOnDemand reports whether ctx derives from OnDemand.
func IsOnDemand(ctx context.Context) bool { return ctx.Value(onDemandKey{}) != nil }
