package s3_test

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"

	"btrmesh/test/support/s3test"
	"btrmesh/vault/backend"
	"btrmesh/vault/s3"
)

var versioned = s3test.Options{Versioning: true, Restricted: true}

func expectRevive(t *testing.T, bucket *s3.Bucket, at time.Time, want s3.Revived) {
	t.Helper()
	plan, err := bucket.PlanRevive(t.Context(), at)
	check(t, err)
	var last, total int
	got, err := bucket.Revive(t.Context(), at, func(files, of int) { last, total = files, of })
	check(t, err)
	if got != want || plan != want || last != want.Restored+want.Hidden || total != last {
		t.Fatalf("planned %+v and revived %+v with progress %d of %d, want %+v", plan, got, last, total, want)
	}
}

func countVersions(t *testing.T, server *s3test.Server) int {
	t.Helper()
	n := 0
	options := minio.ListObjectsOptions{Recursive: true, WithVersions: true}
	for info := range server.Admin(t).ListObjectsIter(t.Context(), server.Location.Bucket, options) {
		check(t, info.Err)
		if !info.IsDeleteMarker {
			n++
		}
	}
	return n
}

// testRecovery takes a vault through two states and an attack, and then returns to each of them.
func testRecovery(t *testing.T, server *s3test.Server) {
	t.Helper()
	bucket := server.Open(t)
	beforeVault := moment()
	first := smallVault()
	first.save(t, bucket)
	files{named(backend.Lock, "lock"): "lock"}.save(t, bucket)
	firstTime := moment()

	second := maps.Clone(first)
	delete(second, named(backend.Pack, "a"))
	check(t, bucket.Remove(t.Context(), named(backend.Pack, "a")))
	second[named(backend.Pack, "c")] = "pack c"
	files{named(backend.Pack, "c"): "damaged"}.save(t, bucket)
	files{named(backend.Pack, "c"): "pack c"}.save(t, bucket)
	secondTime := moment()

	_, err := bucket.RenewLocks(t.Context(), time.Now().Add(time.Hour))
	check(t, err)
	server.DeleteAll(t)
	deletedTime := moment()
	files{configFile: "CONFIG", named(backend.Index, "bogus"): "bogus", named(backend.Lock, "lock"): "lock"}.save(t, bucket)
	versions := countVersions(t, server)

	first.expect(t, asOf(t, bucket, firstTime))
	second.expect(t, asOf(t, bucket, secondTime))
	_, err = bucket.AsOf(t.Context(), beforeVault)
	expectError(t, err, s3.ErrNoVaultThen, "its oldest version is from")
	_, err = bucket.Revive(t.Context(), deletedTime, nil)
	expectError(t, err, s3.ErrNoVaultThen, "the config file was deleted at")

	expectRevive(t, bucket, firstTime, s3.Revived{Restored: 6, RestoredBytes: 34, Hidden: 2})
	first.expect(t, bucket)
	expectRevive(t, bucket, firstTime, s3.Revived{Unchanged: 6})
	expectRevive(t, bucket, secondTime, s3.Revived{Restored: 1, RestoredBytes: 6, Hidden: 1, Unchanged: 5})
	second.expect(t, bucket)
	first.expect(t, asOf(t, bucket, firstTime))
	if got := countVersions(t, server); got != versions+7 {
		t.Errorf("the bucket has %d versions, want %d and 7 copies", got, versions)
	}
}

func TestRecovery(t *testing.T) {
	locked := s3test.Options{Lock: s3.LockCompliance, LockDays: 1}
	for name, options := range map[string]s3test.Options{"Versioned": versioned, "Locked": locked} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, _ := startInMemory(t, options)
				server.SetPageSize(2)
				testRecovery(t, &server.Server)
			})
		})
	}
}

func TestAsOf_IsReadOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, bucket := startInMemory(t, versioned)
		smallVault().save(t, bucket)
		view := asOf(t, bucket, moment())
		expectError(t, view.Save(t.Context(), configFile, []byte("other")), backend.ErrReadOnly, "")
		expectError(t, view.Remove(t.Context(), configFile), backend.ErrReadOnly, "")
		smallVault().expect(t, bucket)
	})
}

func TestRecovery_NeedsVersioning(t *testing.T) {
	t.Run("Off", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			_, bucket := startInMemory(t, s3test.Options{})
			smallVault().save(t, bucket)
			_, err := bucket.AsOf(t.Context(), moment())
			expectError(t, err, s3.ErrNotVersioned, "")
			_, err = bucket.Revive(t.Context(), moment(), nil)
			expectError(t, err, s3.ErrNotVersioned, "")
		})
	})
	t.Run("Suspended", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			server, bucket := startInMemory(t, versioned)
			smallVault().save(t, bucket)
			at := moment()
			check(t, server.Admin(t).SuspendVersioning(t.Context(), server.Location.Bucket))
			server.DeleteAll(t)
			smallVault().expect(t, asOf(t, bucket, at))
			_, err := bucket.Revive(t.Context(), at, nil)
			expectError(t, err, s3.ErrNotVersioned, "")
		})
	})
}

func TestRevive_ResumesAfterEveryStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, bucket := startInMemory(t, versioned)
		smallVault().save(t, bucket)
		at := moment()
		for steps := 1; steps < len(smallVault()); steps++ {
			server.DeleteAll(t)
			ctx, cancel := context.WithCancel(t.Context())
			_, err := bucket.Revive(ctx, at, func(files, _ int) {
				if files == steps {
					cancel()
				}
			})
			cancel()
			synctest.Wait() // for requests that the server had already received
			if _, hasConfig := download(t, bucket)[configFile]; hasConfig || !errors.Is(err, context.Canceled) {
				t.Fatalf("after %d steps: error %v, config present: %t", steps, err, hasConfig)
			}
			_, err = bucket.Revive(t.Context(), at, nil)
			check(t, err)
			smallVault().expect(t, bucket)
		}
	})
}

func TestRevive_RetriesAnErrorWithStatusOK(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, bucket := startInMemory(t, versioned)
		smallVault().save(t, bucket)
		at := moment()
		server.DeleteAll(t)
		isEarlyCopy := func(r *http.Request) bool { return r.Method == http.MethodPut && time.Since(at) < time.Minute }
		server.Inject(s3test.When(isEarlyCopy, s3test.Refuse(http.StatusOK, "InternalError", "The copy failed.")))
		expectRevive(t, bucket, at, s3.Revived{Restored: 6, RestoredBytes: 34})
		smallVault().expect(t, bucket)
	})
}
