package vaultpool

import (
	"context"
	"errors"
	"time"

	"btrmesh/internal/vault/backend"
	"btrmesh/internal/vault/s3"
)

// Protection asks the server how a bucket preserves deleted files. It returns false for a directory.
func (v *Vault) Protection(ctx context.Context) (p s3.Protection, isBucket bool, err error) {
	bucket, isBucket := v.storage.(*s3.Bucket)
	if !isBucket {
		return s3.Protection{}, false, nil
	}
	p, err = bucket.WithPatience(briefPatience).Protection(ctx)
	return p, true, v.explain(err)
}

// lockSurveyInterval is the longest time between two looks at a bucket's Object Lock.
const lockSurveyInterval = 7 * 24 * time.Hour

// RenewLocks extends the Object Lock of a bucket's files when that is due. A bucket's default retention counts from
// the upload, but old packs stay in use.
func (v *Vault) RenewLocks(ctx context.Context) error {
	bucket, isBucket := v.storage.(*s3.Bucket)
	state, now := v.State(), v.set.Now()
	if !isBucket || now.Sub(state.LocksRenewedAt).Abs() < state.LocksRenewEvery {
		return nil
	}
	protection, err := bucket.Protection(ctx)
	if err != nil {
		return v.explain(err)
	}
	every := lockSurveyInterval
	problem := ""
	if renewEvery := protection.RenewEvery(); renewEvery > 0 {
		every = renewEvery
		_, err = bucket.RenewLocks(ctx, now)
	}
	if errors.Is(err, s3.ErrRenewalResetsTimes) || errors.Is(err, backend.ErrDenied) { // retrying soon would not help
		problem = err.Error()
	} else if err != nil {
		return v.explain(err)
	}
	return v.Update(func(s *State) {
		s.LocksRenewedAt = now
		s.LocksRenewEvery = every
		s.LocksProblem = problem
	})
}
