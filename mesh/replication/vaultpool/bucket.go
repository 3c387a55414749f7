package vaultpool

import (
	"context"
	"errors"
	"time"

	"btrmesh/vault/backend"
	"btrmesh/vault/s3"
)

// Protection asks the server how a bucket preserves deleted files, and stores the answer. It returns false for other storage.
func (v *Vault) Protection(ctx context.Context) (p s3.Protection, isBucket bool, err error) {
	bucket, isBucket := v.storage.(*s3.Bucket)
	if !isBucket {
		return s3.Protection{}, false, nil
	}
	p, err = bucket.WithPatience(briefPatience).Protection(ctx)
	if err != nil {
		return s3.Protection{}, true, v.explain(err)
	}
	return p, true, v.Update(func(s *State) {
		s.Protection = p
		s.ExaminedAt = v.set.Now()
	})
}

// TendBucket reads the settings of a bucket daily, and extends the Object Lock of its files when that is due. A bucket's
// default retention counts from the upload, but old packs stay in use.
func (v *Vault) TendBucket(ctx context.Context) (err error) {
	bucket, isBucket := v.storage.(*s3.Bucket)
	if !isBucket {
		return nil
	}
	if v.set.Now().Sub(v.State().ExaminedAt).Abs() >= CheckInterval {
		_, _, err = v.Protection(ctx)
	}
	return errors.Join(err, v.renewLocks(ctx, bucket))
}

func (v *Vault) renewLocks(ctx context.Context, bucket *s3.Bucket) error {
	state, now := v.State(), v.set.Now()
	every := state.Protection.RenewEvery()
	if every == 0 || now.Sub(state.LocksRenewedAt).Abs() < min(every, state.LocksRenewEvery) {
		return nil
	}
	_, err := bucket.RenewLocks(ctx, now)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	problem := ""
	if err != nil {
		problem = err.Error()
		every = time.Hour
	}
	if errors.Is(err, s3.ErrRenewalResetsTimes) || errors.Is(err, backend.ErrDenied) { // retrying soon would not help
		every = CheckInterval
	}
	return v.Update(func(s *State) {
		s.LocksRenewedAt = now
		s.LocksRenewEvery = every
		s.LocksProblem = problem
	})
}
