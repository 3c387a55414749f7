//go:build root

package s3_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/lifecycle"

	"btrmesh/test/support/backendtest"
	"btrmesh/test/support/s3test"
	"btrmesh/vault/backend"
	"btrmesh/vault/s3"
)

//test:full
func TestRealServer_Unversioned(t *testing.T) {
	t.Parallel()
	server := s3test.StartReal(t, s3test.Options{})
	backendtest.Suite(t, func(t *testing.T) backend.Backend {
		t.Helper()
		own := *server
		own.Location.Prefix = t.Name() + " ä+%"
		return own.Open(t)
	})
	testEmptyFile(t, server.Open(t))
	expectReason(t, server.Open(t), false, s3.ReasonVersioningOff)

	missing := *server
	missing.Location.Bucket = "missing"
	_, err := missing.Open(t).Size(t.Context(), configFile)
	expectError(t, err, backend.ErrUnavailable, "the bucket missing does not exist")
	_, err = countFiles(t.Context(), missing.Open(t), backend.Pack)
	expectError(t, err, backend.ErrUnavailable, "the bucket missing does not exist")
	_, err = server.Open(t).Size(t.Context(), configFile)
	expectError(t, err, fs.ErrNotExist, "")
}

//test:full
func TestRealServer_Versioned(t *testing.T) {
	t.Parallel()
	server := s3test.StartReal(t, versioned)
	testRecovery(t, server)
	expectReason(t, server.Open(t), true, s3.ReasonCannotDelete)
	expectLifecycle(t, server, s3.Lifecycle{IsKnown: true, NoncurrentDays: 30}, expiry("vault/", 30))

	server.Location.Prefix += "/restic ä"
	bucket := server.Open(t)
	want := writeRepository(t, bucket)
	at := moment()
	server.DeleteAll(t)
	files{named(backend.Index, "bogus"): "bogus", named(backend.Key, "bogus"): "bogus"}.save(t, bucket)
	expectRepository(t, asOf(t, bucket, at), want)
	_, err := bucket.Revive(t.Context(), at, nil)
	check(t, err)
	expectRepository(t, bucket, want)
	expectReason(t, bucket, true, s3.ReasonCannotDelete) // restic must ignore the probe

	restic(t, server, "check", "--read-data")
	target := t.TempDir()
	restic(t, server, "restore", "latest", "--target", target)
	if got, err := os.ReadFile(filepath.Join(target, "file")); err != nil || string(got) != string(want) {
		t.Errorf("restic restored %d of %d bytes: %v", len(got), len(want), err)
	}
}

//test:full
func TestRealServer_Locked(t *testing.T) {
	t.Parallel()
	options := s3test.Options{Lock: s3.LockCompliance, LockDays: 2, Restricted: true}
	server := s3test.StartReal(t, options)
	testRecovery(t, server)
	if got := expectReason(t, server.Open(t), true, s3.ReasonComplianceLock); got.LockDays != options.LockDays {
		t.Errorf("got %+v, want a retention of %d days", got, options.LockDays)
	}
	server.Location.Prefix += "/renewed"
	testRenewLocks(t, server, options.LockDays)
}

func restic(t *testing.T, server *s3test.Server, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "restic", append([]string{"--no-cache", "--repo", server.Location.String()}, args...)...)
	cmd.Env = append(server.Env(), "RESTIC_PASSWORD="+password, "TMPDIR="+t.TempDir())
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("restic %v: %v\n%s", args, err, output)
	}
}

//test:full
func TestRealServer_PolicyOfManualKeepsVersions(t *testing.T) {
	t.Parallel()
	server := s3test.StartReal(t, versioned)
	bucket, writer, name := server.Open(t), server.Writer(t), server.Location.Bucket
	smallVault().save(t, bucket)
	at := moment()
	for object := range server.Admin(t).ListObjectsIter(t.Context(), name, minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
		check(t, object.Err)
		err := writer.RemoveObject(t.Context(), name, object.Key, minio.RemoveObjectOptions{VersionID: object.VersionID})
		if minio.ToErrorResponse(err).Code != "AccessDenied" {
			t.Errorf("deleting a version of %s: %v", object.Key, err)
		}
		if os.Getenv("BTRMESH_TEST_SERVERS") != "" { // only MinIO applies the policy to a batch
			batch := make(chan minio.ObjectInfo, 1)
			batch <- object
			close(batch)
			for refusal := range writer.RemoveObjects(t.Context(), name, batch, minio.RemoveObjectsOptions{}) {
				t.Log(refusal.Err)
			}
		}
		check(t, writer.RemoveObject(t.Context(), name, object.Key, minio.RemoveObjectOptions{}))
	}
	if writer.SuspendVersioning(t.Context(), name) == nil {
		t.Error("the policy allows suspending versioning")
	}
	if writer.SetBucketLifecycle(t.Context(), name, &lifecycle.Configuration{Rules: []lifecycle.Rule{expiry("", 1)}}) == nil {
		t.Error("the policy allows changing the lifecycle rules")
	}
	files{}.expect(t, bucket)
	smallVault().expect(t, asOf(t, bucket, at))
}

//test:full
func TestRealServer_Garage(t *testing.T) {
	t.Parallel()
	server, fill := s3test.StartGarage(t)
	backendtest.Suite(t, func(t *testing.T) backend.Backend {
		t.Helper()
		own := *server
		own.Location.Prefix = t.Name()
		return own.Open(t)
	})
	bucket := server.Open(t)
	check(t, backend.Try(t.Context(), bucket))
	want := writeRepository(t, bucket)
	expectReason(t, bucket, false, s3.ReasonVersioningOff)
	fill()
	expectError(t, bucket.Save(t.Context(), named(backend.Pack, "more"), []byte("more")), backend.ErrFull, "quota")
	expectRepository(t, bucket, want)
}
