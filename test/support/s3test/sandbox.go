package s3test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

// serverAddress is where a server listens in its sandbox.
const serverAddress = "127.0.0.1:9000"

// sandbox runs programs with only a loopback interface of their own, so their ports collide with nothing and they can
// reach nothing. It requires root.
type sandbox struct {
	tb     testing.TB
	dir    string
	env    []string
	calls  chan func()   // run on the thread that is in the namespace
	exited chan struct{} // closed when the server has exited
}

func newSandbox(tb testing.TB, env ...string) *sandbox {
	tb.Helper()
	s := &sandbox{tb: tb, dir: tb.TempDir(), calls: make(chan func()), exited: make(chan struct{})}
	s.env = append(env, "PATH="+os.Getenv("PATH"), "HOME="+s.dir)
	go func() {
		runtime.LockOSThread() // for good, so that the thread ends with this goroutine
		for {
			select {
			case call := <-s.calls:
				call()
			case <-tb.Context().Done():
				return
			}
		}
	}()
	s.must(s.inside(func() error { return syscall.Unshare(syscall.CLONE_NEWNET) }))
	s.must(s.run("ip", "link", "set", "lo", "up"))
	return s
}

func (s *sandbox) must(err error) {
	s.tb.Helper()
	if err != nil {
		s.tb.Fatal(err)
	}
}

func (s *sandbox) inside(work func() error) error {
	result := make(chan error)
	select {
	case s.calls <- func() { result <- work() }:
		return <-result
	case <-s.tb.Context().Done():
		return net.ErrClosed
	}
}

func (s *sandbox) command(output io.Writer, program string, args []string) *exec.Cmd {
	cmd := exec.CommandContext(s.tb.Context(), program, args...)
	cmd.Dir = s.dir
	cmd.Env = s.env
	cmd.Stdout = output
	cmd.Stderr = output
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

func (s *sandbox) run(program string, args ...string) error {
	var output strings.Builder
	if err := s.inside(s.command(&output, program, args).Run); err != nil {
		return fmt.Errorf("%s %v: %w\n%s", program, args, err, &output)
	}
	return nil
}

// start starts the server, and returns an address on the test's own loopback interface that leads to it.
func (s *sandbox) start(program string, args ...string) string {
	var output strings.Builder
	cmd := s.command(&output, program, args)
	s.must(s.inside(cmd.Start))
	go func() {
		defer close(s.exited)
		_ = cmd.Wait() // the end of the test kills it
	}()
	s.tb.Cleanup(func() {
		<-s.exited
		if log := output.String(); s.tb.Failed() {
			s.tb.Logf("end of the log of %s:\n%s", program, log[max(0, len(log)-2000):])
		}
	})
	listener := listenOnLoopback(s.tb)
	serve(s.tb, listener, s.proxy())
	return listener.Addr().String()
}

// proxy forwards requests unchanged, so that their signatures stay valid.
func (s *sandbox) proxy() http.Handler {
	dial := func(ctx context.Context, _, _ string) (conn net.Conn, err error) {
		err = s.inside(func() (err error) {
			conn, err = new(net.Dialer).DialContext(ctx, "tcp", serverAddress)
			return err
		})
		return conn, err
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

// await repeats a step until the server is ready for it.
func (s *sandbox) await(step func() error) {
	timeout := time.After(3 * time.Minute)
	for err := step(); err != nil; err = step() {
		select {
		case <-time.After(100 * time.Millisecond):
		case <-s.exited:
			s.tb.Fatalf("the server exited: %v", err)
		case <-timeout:
			s.tb.Fatalf("the server did not get ready: %v", err)
		}
	}
}
