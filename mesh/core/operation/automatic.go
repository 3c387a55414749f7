package operation

import (
	"context"
	"errors"

	"btrmesh/internal/fail"
)

type automaticKey struct{}

// Automatically marks the operations that start with the returned context as the daemon's own work.
func Automatically(ctx context.Context) context.Context {
	return context.WithValue(ctx, automaticKey{}, true)
}

func isAutomatic(ctx context.Context) bool { return ctx.Value(automaticKey{}) != nil }

// automaticError is the refusal of a job because the daemon's own work has its subject.
type automaticError struct {
	error
	running *Operation
}

func (e automaticError) Unwrap() error { return e.error }

// refusal returns the error for another job on the subject of o.
func (o *Operation) refusal() error {
	err := fail.OperationRunning(o.job.Description, o.job.CancelHint)
	if o.automatic {
		return automaticError{err, o}
	}
	return err
}

// StartPatiently calls start until no automatic operation is in its way. Meanwhile it passes the status of that one to waiting.
func StartPatiently[R any](ctx context.Context, start func() (*Handle[R], error), waiting func(Status) error) (*Handle[R], error) {
	for {
		started, err := start()
		obstacle, mustWait := errors.AsType[automaticError](err)
		if !mustWait {
			return started, err
		}
		err = Poll(ctx, func() <-chan struct{} { return obstacle.running.done }, func() (bool, error) {
			status := obstacle.running.Status()
			if !status.EndedAt.IsZero() {
				return true, nil
			}
			return false, waiting(status)
		})
		if err != nil {
			return nil, err
		}
	}
}
