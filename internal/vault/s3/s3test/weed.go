package s3test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
)

// weedScript runs SeaweedFS with only a loopback interface of its own, so its ports collide with nothing and it can
// reach nothing. It creates sockets in /tmp, so the test's directory is mounted there.
const weedScript = `
exec 3<"$1"
ip link set lo up
mount --bind "$2" /tmp
cd /tmp
exec /proc/self/fd/3 -logtostderr server -dir=/tmp -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false \
  -master.port=9001 -volume.port=9002 -filer.port=9003 -s3.port=9004 -s3.port.iceberg=0 \
  -master.raftHashicorp -master.electionTimeout=1s -master.volumeSizeLimitMB=1024 -volume.max=32 -volume.minFreeSpace=10MiB \
  -s3 -s3.config=/tmp/s3.json -s3.localSocket=/tmp/s3.sock
`

const weedAccounts = `{
  "identities": [
    {"name": "admin", "credentials": [{"accessKey": %[1]q, "secretKey": %[3]q}], "actions": ["Admin"]},
    {"name": "writer", "credentials": [{"accessKey": %[2]q, "secretKey": %[3]q}]}
  ]
}`

func startWeed(tb testing.TB, program string, options Options) *Server {
	tb.Helper()
	dir := shortTempDir(tb)
	accounts := fmt.Sprintf(weedAccounts, adminKey, writerKey, SecretKey)
	if err := os.WriteFile(filepath.Join(dir, "s3.json"), []byte(accounts), 0o600); err != nil {
		tb.Fatal(err)
	}
	exited := runWeed(tb, program, dir)
	listener := listenOnLoopback(tb)
	serve(tb, listener, proxyTo(filepath.Join(dir, "s3.sock")))
	server := newServer(listener.Addr().String(), options)
	admin, writer := server.Admin(tb), server.clientOf(tb, writerKey)
	ctx := tb.Context()
	steps := []func() error{
		func() error {
			_, err := admin.ListBuckets(ctx)
			return err
		},
		func() error { return createBucket(ctx, admin, options) },
		func() error { return configureBucket(ctx, admin, writer, options) },
	}
	for _, step := range steps {
		if err := untilItWorks(step, exited); err != nil {
			tb.Fatal(err)
		}
	}
	return &server
}

// shortTempDir returns a directory whose path fits into the address of a socket.
func shortTempDir(tb testing.TB) string {
	tb.Helper()
	dir, err := os.MkdirTemp("", "weed") //nolint:usetesting // tb.TempDir includes the name of the test
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// runWeed starts the program, and returns a channel that is closed when it exits.
func runWeed(tb testing.TB, program, dir string) <-chan struct{} {
	tb.Helper()
	var output strings.Builder
	cmd := exec.CommandContext(tb.Context(), "unshare", "--net", "--mount", "--propagation", "private",
		"sh", "-ec", weedScript, "sh", program, dir)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH") + ":/usr/sbin:/sbin", "HOME=/tmp"}
	cmd.Stdout = &output
	cmd.Stderr = &output
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started := make(chan error)
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		// Pdeathsig fires when the thread that started the child exits. Hold that thread, so that no
		// goroutine that enters a namespace can take it and end it.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait() // the end of the test kills it
		}
	}()
	if err := <-started; err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		<-exited
		if log := output.String(); tb.Failed() {
			tb.Logf("end of the log of SeaweedFS:\n%s", log[max(0, len(log)-4000):])
		}
	})
	return exited
}

// proxyTo forwards requests unchanged, so that their signatures stay valid.
func proxyTo(socket string) http.Handler {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	return &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme = "http"
			r.Out.URL.Host = r.In.Host
		},
		Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true, DisableCompression: true},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, err.Error(), http.StatusBadGateway)
		},
	}
}

func untilItWorks(step func() error, exited <-chan struct{}) error {
	timeout := time.After(5 * time.Minute)
	for {
		err := step()
		if err == nil {
			return nil
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-exited:
			return fmt.Errorf("SeaweedFS exited: %w", err)
		case <-timeout:
			return fmt.Errorf("SeaweedFS did not get ready: %w", err)
		}
	}
}

func createBucket(ctx context.Context, admin *minio.Client, options Options) error {
	return admin.MakeBucket(ctx, bucketName, minio.MakeBucketOptions{ObjectLocking: options.LockDays > 0})
}

// configureBucket sets the first setting that is missing, and fails until none is. SeaweedFS writes each setting with
// a cached copy of the others, so it can lose one that was made just before.
func configureBucket(ctx context.Context, admin, writer *minio.Client, options Options) error {
	if options.LockDays > 0 {
		_, _, days, _, err := admin.GetObjectLockConfig(ctx, bucketName)
		if err != nil || days == nil {
			mode := minio.RetentionMode(strings.ToUpper(string(options.Lock)))
			err := admin.SetObjectLockConfig(ctx, bucketName, &mode, new(uint(options.LockDays)), new(minio.Days))
			return errors.Join(errors.New("the default retention was missing"), err)
		}
	}
	if options.Versioning {
		versioning, err := admin.GetBucketVersioning(ctx, bucketName)
		if err != nil || !versioning.Enabled() {
			return errors.Join(errors.New("versioning was off"), admin.EnableVersioning(ctx, bucketName))
		}
	}
	if _, err := writer.GetBucketVersioning(ctx, bucketName); err != nil {
		return errors.Join(fmt.Errorf("the policy was missing: %w", err), admin.SetBucketPolicy(ctx, bucketName, minimalPolicy))
	}
	return nil
}
