package s3test

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
)

func startMinIO(tb testing.TB, programs string, options Options) *Server {
	tb.Helper()
	box := newSandbox(tb, "MINIO_ROOT_USER="+adminKey, "MINIO_ROOT_PASSWORD="+SecretKey,
		"MINIO_UPDATE=off", "MINIO_CALLHOME_ENABLE=off", "MINIO_BROWSER=off", "MC_UPDATE=off")
	data := cmp.Or(options.Dir, "data")
	server := newServer(box.start(filepath.Join(programs, "minio"), "server", "--quiet", "--address", serverAddress, data), options)
	admin, ctx := server.Admin(tb), tb.Context()
	box.await(func() error {
		return admin.MakeBucket(ctx, bucketName, minio.MakeBucketOptions{ObjectLocking: options.LockDays > 0})
	})
	if options.LockDays > 0 {
		mode := minio.RetentionMode(strings.ToUpper(string(options.Lock)))
		box.must(admin.SetObjectLockConfig(ctx, bucketName, &mode, new(uint(options.LockDays)), new(minio.Days)))
	}
	if options.Versioning {
		box.must(admin.EnableVersioning(ctx, bucketName))
	}
	if options.Restricted {
		policy, err := policyOfManual()
		box.must(err)
		box.must(os.WriteFile(filepath.Join(box.dir, "policy.json"), []byte(policy), 0o600))
		mc := filepath.Join(programs, "mc")
		box.must(box.run(mc, "alias", "set", "test", "http://"+serverAddress, adminKey, SecretKey, "--api", "s3v4"))
		box.await(func() error { return box.run(mc, "admin", "user", "add", "test", writerKey, SecretKey) })
		box.must(box.run(mc, "admin", "policy", "create", "test", "manual", "policy.json"))
		box.must(box.run(mc, "admin", "policy", "attach", "test", "manual", "--user", writerKey))
	}
	return &server
}

// policyOfManual returns the access policy in the manual, for the test's bucket.
func policyOfManual() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for ; dir != "/"; dir = filepath.Dir(dir) {
		if guide, err := os.ReadFile(filepath.Join(dir, "docs/places.md")); err == nil {
			_, rest, _ := strings.Cut(string(guide), "```json\n")
			policy, _, _ := strings.Cut(rest, "```")
			return strings.ReplaceAll(policy, "nas-backup", bucketName), nil
		}
	}
	return "", errors.New("no directory above the test has docs/places.md")
}
