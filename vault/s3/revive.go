package s3

import (
	"context"
	"net/url"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
	"golang.org/x/sync/errgroup"

	"btrmesh/vault/backend"
)

// concurrency is the number of simultaneous requests of Revive and RenewLocks.
const concurrency = 8

// Revived counts the files that Revive found.
type Revived struct {
	Restored      int // copied from an earlier version
	RestoredBytes int64
	Hidden        int // locks and later files, which got a delete marker
	Unchanged     int
}

// remedy is the step that returns a file to its earlier state.
type remedy int

const (
	leaveAbsent remedy = iota
	leaveUnchanged
	restore
	hide
)

func remedyFor(h history) remedy {
	isWanted := h.then.exists && h.file.Kind != backend.Lock
	hasSameContent := h.then.etag != "" && h.latest.etag == h.then.etag && h.latest.size == h.then.size
	// An attacker could also move a file into an archive class.
	isEquivalent := h.latest.id == h.then.id || (hasSameContent && h.latest.storageClass == h.then.storageClass)
	switch {
	case isWanted && h.latest.exists && isEquivalent:
		return leaveUnchanged
	case isWanted:
		return restore
	case h.latest.exists:
		return hide
	}
	return leaveAbsent
}

func (r *Revived) count(h history) {
	switch remedyFor(h) {
	case restore:
		r.Restored++
		r.RestoredBytes += h.then.size
	case hide:
		r.Hidden++
	case leaveUnchanged:
		r.Unchanged++
	case leaveAbsent:
	}
}

// PlanRevive returns the counts that Revive would return, and changes nothing.
func (b *Bucket) PlanRevive(ctx context.Context, at time.Time) (Revived, error) {
	_, plan, err := b.planRevive(ctx, at)
	return plan, err
}

func (b *Bucket) planRevive(ctx context.Context, at time.Time) (timeline, Revived, error) {
	versioning, err := b.versioning(ctx)
	if err != nil {
		return timeline{}, Revived{}, err
	}
	if versioning != VersioningEnabled { // while it is suspended, a copy or a delete marker can replace a version
		return timeline{}, Revived{}, ErrNotVersioned
	}
	line, err := b.timelineAt(ctx, at)
	if err != nil {
		return timeline{}, Revived{}, err
	}
	var plan Revived
	for _, kind := range allKinds() {
		err := line.walk(ctx, kind, func(h history) error {
			plan.count(h)
			return nil
		})
		if err != nil {
			return timeline{}, Revived{}, err
		}
	}
	return line, plan, nil
}

// Revive makes the files of an earlier time current again with server-side copies, and hides locks and all later files
// behind delete markers. Nothing else may write to the vault meanwhile. It fails like AsOf, and also while versioning is
// suspended.
//
// Revive only adds versions, so it can be repeated after a failure, or with another time. The config file comes last,
// so that an emptied vault does not open before it is complete.
//
// progress, which may be nil, gets the number of changed files after each change, one call at a time.
func (b *Bucket) Revive(ctx context.Context, at time.Time, progress func(files, total int)) (Revived, error) {
	line, plan, err := b.planRevive(ctx, at)
	if err != nil {
		return Revived{}, err
	}
	var mu sync.Mutex
	var done Revived
	record := func(h history, changed bool) {
		mu.Lock()
		defer mu.Unlock()
		done.count(h)
		if files := done.Restored + done.Hidden; changed && progress != nil {
			progress(files, max(files, plan.Restored+plan.Hidden))
		}
	}
	for _, kind := range allKinds() {
		err := inParallel(ctx, func(ctx context.Context, start func(func() error)) error {
			return line.walk(ctx, kind, func(h history) error {
				start(func() error {
					changed, err := b.applyRemedy(ctx, h)
					if err == nil {
						record(h, changed)
					}
					return err
				})
				return nil
			})
		})
		if err != nil {
			return done, err
		}
	}
	return done, nil
}

func (b *Bucket) applyRemedy(ctx context.Context, h history) (changed bool, err error) {
	switch remedyFor(h) {
	case restore:
		return true, b.makeCurrent(ctx, object{path: h.file.Path(), version: h.then.id})
	case hide:
		return true, b.Remove(ctx, h.file)
	default:
		return false, nil
	}
}

// makeCurrent copies a version onto its own key.
func (b *Bucket) makeCurrent(ctx context.Context, o object) error {
	key := b.location.key(o.path)
	// minio-go does not escape the version ID.
	source := minio.CopySrcOptions{Bucket: b.location.Bucket, Object: key, VersionID: url.QueryEscape(o.version)}
	// Some servers refuse a copy onto the same key unless it replaces the metadata.
	target := minio.CopyDestOptions{Bucket: b.location.Bucket, Object: key, ReplaceMetadata: true}
	return b.do(ctx, "restore "+o.path, func(ctx context.Context) error {
		_, err := b.client.Client.CopyObject(ctx, target, source)
		return err
	})
}

// inParallel runs produce and the jobs that it starts, and returns the first error. start blocks while the maximum
// number of jobs is running.
func inParallel(ctx context.Context, produce func(ctx context.Context, start func(job func() error)) error) error {
	jobs, ctx := errgroup.WithContext(ctx)
	jobs.SetLimit(concurrency + 1)
	jobs.Go(func() error { return produce(ctx, jobs.Go) })
	return jobs.Wait()
}
