package s3

import (
	"context"
	"fmt"

	"btrmesh/vault/backend"
)

// do repeats an idempotent call to minio-go until it succeeds, fails permanently or exhausts the patience.
func (b *Bucket) do(ctx context.Context, operation string, call func(context.Context) error) error {
	pauses := backend.Backoff{Patience: b.patience}
	for ctx.Err() == nil {
		attempt, x := b.newExchange(ctx)
		err := call(attempt)
		if err == nil {
			return nil
		}
		failed := b.explain(err, x)
		retry := failed.isTemporary && pauses.Wait(ctx)
		if !retry && ctx.Err() == nil {
			return fmt.Errorf("%s: %w", operation, failed)
		}
	}
	return fmt.Errorf("%s: %w", operation, ctx.Err())
}
