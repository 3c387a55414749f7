package operation

import "context"

type quickKey struct{}

// WithQuickPreview returns the context for a dry run that cannot show progress, such as that of a form. It leaves the
// checks that visit every file to the real run. An operation never inherits the choice.
func WithQuickPreview(ctx context.Context, quick bool) context.Context {
	return context.WithValue(ctx, quickKey{}, quick)
}

// IsQuickPreview reports the choice of WithQuickPreview.
func IsQuickPreview(ctx context.Context) bool {
	quick, _ := ctx.Value(quickKey{}).(bool)
	return quick
}
