package vaults

import (
	"context"
	"errors"
	"time"

	"btrmesh/internal/vault/backend"
	"btrmesh/internal/vault/s3"
	"btrmesh/mesh/control"
)

// briefPatience limits the retries of a request for which a user or a probe waits.
const briefPatience = 15 * time.Second

// impatient returns storage that gives up soon.
func impatient(storage backend.Backend) backend.Backend {
	if bucket, isBucket := storage.(*s3.Bucket); isBucket {
		return bucket.WithPatience(briefPatience)
	}
	return storage
}

func closeStorage(storage backend.Backend) error {
	if bucket, isBucket := storage.(*s3.Bucket); isBucket {
		return bucket.Close()
	}
	return nil
}

// revive returns a bucket to its state at req.AsOf, and then adds the vault. A dry run reads that state instead.
func (s *Set) revive(ctx context.Context, req Request, storage backend.Backend) (Added, error) {
	bucket, isBucket := storage.(*s3.Bucket)
	if !isBucket {
		return Added{}, control.Usage("only a versioned bucket has earlier states, so --as-of does not work with a directory.")
	}
	then, err := bucket.AsOf(ctx, req.AsOf)
	if errors.Is(err, s3.ErrNotVersioned) || errors.Is(err, s3.ErrNoVaultThen) {
		return Added{}, control.Errorf(control.CodeVaultNotFound, "%v. Nothing was changed.", err)
	}
	if err != nil {
		return Added{}, explainAdd(req, err)
	}
	rehearsal := req
	rehearsal.DryRun = true
	added, err := s.attach(ctx, rehearsal, then) // the key must open that state before anything is changed
	if err != nil || req.DryRun {
		return added, err
	}
	if known := s.Named(added.Name); known != nil {
		if known.State().RevivedTo.Equal(req.AsOf) { // a repeated command must not hide what has been written since
			return s.attach(ctx, req, storage)
		}
		if err := known.checkIdle(); err != nil {
			return Added{}, err
		}
	}
	if _, err := bucket.Revive(ctx, req.AsOf, nil); err != nil {
		return Added{}, explainAdd(req, err)
	}
	return s.attach(ctx, req, storage)
}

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
