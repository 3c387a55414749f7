package s3

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"

	"btrmesh/vault/backend"
)

// ErrRenewalResetsTimes means that RenewLocks renewed nothing, because that would have broken AsOf and Revive.
var ErrRenewalResetsTimes = errors.New("the server resets the time of a file when its lock is renewed, which would hide earlier states")

// retention is the Object Lock of one version.
type retention struct {
	mode  minio.RetentionMode
	until time.Time
}

// RenewLocks extends the Object Lock of every current file to now plus the bucket's default retention, with one request
// per file. It never shortens a lock. Without a default retention it does nothing.
func (b *Bucket) RenewLocks(ctx context.Context, now time.Time) (renewed int, err error) {
	mode, days, err := b.defaultLock(ctx)
	if err != nil || mode == LockNone {
		return 0, err
	}
	wanted := retention{
		mode:  minio.RetentionMode(strings.ToUpper(string(mode))),
		until: now.Add(time.Duration(days) * day).UTC().Truncate(time.Second),
	}
	if err := b.checkRenewalKeepsTimes(ctx, wanted); err != nil {
		return 0, err
	}
	var count atomic.Int64
	for _, kind := range lastingKinds() {
		err := inParallel(ctx, func(ctx context.Context, start func(func() error)) error {
			return b.List(ctx, kind, func(info backend.Info) error {
				start(func() error {
					extended, err := b.extendLock(ctx, object{path: backend.Handle{Kind: kind, Name: info.Name}.Path()}, wanted)
					if extended {
						count.Add(1)
					}
					return err
				})
				return nil
			})
		})
		if err != nil {
			return int(count.Load()), err
		}
	}
	return int(count.Load()), nil
}

// checkRenewalKeepsTimes tries a renewal on the probe.
func (b *Bucket) checkRenewalKeepsTimes(ctx context.Context, wanted retention) error {
	probe, err := b.putProbe(ctx)
	if errors.Is(err, backend.ErrFull) {
		// Expiring locks are the greater risk.
		return nil
	}
	if err != nil {
		return err
	}
	if _, ok := timeInVersionID(probe.version); ok {
		return b.hideProbe(ctx)
	}
	before, err := b.stat(ctx, probe)
	if err != nil {
		return err
	}
	if err := backend.Sleep(ctx, time.Second); err != nil { // the resolution of Last-Modified
		return err
	}
	wanted.until = wanted.until.Add(maxClockSkew) // beyond the probe's default lock
	if _, err := b.extendLock(ctx, probe, wanted); err != nil {
		return err
	}
	after, err := b.stat(ctx, probe)
	if err != nil {
		return err
	}
	if err := b.hideProbe(ctx); err != nil {
		return err
	}
	if !after.LastModified.Equal(before.LastModified) {
		return ErrRenewalResetsTimes
	}
	return nil
}

func (b *Bucket) extendLock(ctx context.Context, o object, wanted retention) (extended bool, err error) {
	refusal := b.setRetention(ctx, o, wanted)
	switch {
	case refusal == nil:
		return true, nil
	case errors.Is(refusal, fs.ErrNotExist) || hasCode(refusal, "MethodNotAllowed"): // pruned since the listing
		return false, nil
	case !hasCode(refusal, "AccessDenied", "InvalidRequest", "ObjectLocked"):
		return false, refusal
	}
	// The server refuses to shorten a lock or to change its mode.
	existing, err := b.retention(ctx, o)
	switch {
	case err != nil:
		return false, errors.Join(refusal, err)
	case !existing.until.Before(wanted.until):
		return false, nil
	case existing.mode == wanted.mode || !existing.mode.IsValid():
		return false, refusal
	}
	err = b.setRetention(ctx, o, retention{mode: existing.mode, until: wanted.until})
	return err == nil, err
}

func (b *Bucket) setRetention(ctx context.Context, o object, r retention) error {
	options := minio.PutObjectRetentionOptions{Mode: &r.mode, RetainUntilDate: &r.until, VersionID: o.version}
	return b.do(ctx, "renew the lock of "+o.path, func(ctx context.Context) error {
		return b.client.PutObjectRetention(ctx, b.location.Bucket, b.location.key(o.path), options)
	})
}

// retention returns the zero value for an object without a lock.
func (b *Bucket) retention(ctx context.Context, o object) (retention, error) {
	var found retention
	err := b.do(ctx, "read the lock of "+o.path, func(ctx context.Context) error {
		mode, until, err := b.client.GetObjectRetention(ctx, b.location.Bucket, b.location.key(o.path), o.version)
		if err == nil && mode != nil && until != nil {
			found = retention{mode: *mode, until: *until}
		}
		return err
	})
	if hasCode(err, "NoSuchObjectLockConfiguration") {
		return retention{}, nil
	}
	return found, err
}
