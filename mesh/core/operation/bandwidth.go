package operation

import "context"

type unlimitedKey struct{}

// WithUnlimited returns the context for a command that may have asked to lift this appliance's bandwidth limits.
// An operation that it starts inherits the choice.
func WithUnlimited(ctx context.Context, unlimited bool) context.Context {
	return context.WithValue(ctx, unlimitedKey{}, unlimited)
}

// IsUnlimited reports whether the transfers of a command ignore this appliance's bandwidth limits.
func IsUnlimited(ctx context.Context) bool {
	unlimited, _ := ctx.Value(unlimitedKey{}).(bool)
	return unlimited
}
