//go:build root

package demo

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/test/support/btrfstest"
)

// testEnv is the environment in which one test runs demos.
type testEnv struct {
	program   string // binary of the demo and its daemons
	temporary string // TMPDIR
}

func newTestEnv(t *testing.T) testEnv {
	t.Helper()
	temporary, err := os.MkdirTemp("", "demo") //nolint:usetesting // t.TempDir is too long for a socket path
	must(t, err)
	t.Cleanup(func() { must(t, os.Remove(temporary)) })
	s := testEnv{program: filepath.Join(t.TempDir(), "btrmesh"), temporary: temporary}
	build := exec.CommandContext(t.Context(), "go", "build", "-o", s.program, "btrmesh/cmd/btrmesh")
	if built := os.Getenv("BTRMESH_TEST_PROGRAM"); built != "" { // by test/run
		build = exec.CommandContext(t.Context(), "cp", built, s.program)
	}
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
	t.Cleanup(func() { s.wantNothingLeft(t) })
	return s
}

// demo returns a demo command with a five-minute timeout.
func (s testEnv) demo(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	ctx, stop := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(stop)
	c := exec.CommandContext(ctx, s.program, append([]string{"demo"}, args...)...)
	c.Env, c.Stderr = append(os.Environ(), "TMPDIR="+s.temporary), t.Output()
	c.Cancel = func() error { return c.Process.Signal(syscall.SIGTERM) }
	c.WaitDelay = 20 * time.Second
	return c
}

// start starts a demo and returns its output. The demo is stopped when the test ends.
func start(t *testing.T, c *exec.Cmd) io.ReadCloser {
	t.Helper()
	out, err := c.StdoutPipe()
	must(t, err)
	must(t, c.Start())
	t.Cleanup(func() {
		if c.ProcessState == nil {
			t.Log("ended early:", c.Cancel(), c.Wait())
		}
	})
	return out
}

// wantNothingLeft fails for each mount, loop device, process and file of a demo.
func (s testEnv) wantNothingLeft(t *testing.T) {
	t.Helper()
	if mounts, err := os.ReadFile("/proc/self/mountinfo"); err != nil || bytes.Contains(mounts, []byte(s.temporary)) {
		t.Errorf("still mounted (%v):\n%s", err, linesWith(string(mounts), s.temporary))
	}
	btrfstest.WantDetached(t, s.temporary)
	if left := s.processes(t); len(left) > 0 {
		t.Errorf("still running: %v", left)
	}
	if left := glob(t, s.temporary+"/*"); len(left) > 0 {
		t.Errorf("still there: %q", left)
	}
}

// processes lists the processes that run the test's binary.
func (s testEnv) processes(t *testing.T) []int {
	t.Helper()
	var pids []int
	for _, link := range glob(t, "/proc/[0-9]*/exe") {
		program, err := os.Readlink(link)
		if pid, numberErr := strconv.Atoi(strings.Split(link, "/")[2]); err == nil && numberErr == nil && program == s.program {
			pids = append(pids, pid)
		}
	}
	return pids
}

func glob(t *testing.T, pattern string) []string {
	t.Helper()
	list, err := filepath.Glob(pattern)
	must(t, err)
	return list
}

func linesWith(text, part string) string {
	var found []string
	for line := range strings.Lines(text) {
		if strings.Contains(line, part) {
			found = append(found, line)
		}
	}
	return strings.Join(found, "")
}

// exitCode returns the exit code of a process, or 128 plus the signal that killed it.
func exitCode(t *testing.T, err error) int {
	t.Helper()
	if err == nil {
		return 0
	}
	ended, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		t.Fatal(err)
	}
	if status, ok := ended.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return ended.ExitCode()
}

// readUntil reads lines of out up to one with part in it.
func readUntil(t *testing.T, out io.Reader, part string) {
	t.Helper()
	lines := bufio.NewScanner(out)
	var all []string
	for lines.Scan() {
		all = append(all, lines.Text())
		if strings.Contains(lines.Text(), part) {
			return
		}
	}
	t.Fatalf("no %q in:\n%s", part, strings.Join(all, "\n"))
}

//test:full
func TestDemo_ReplicatesAndCleansUp(t *testing.T) {
	s := newTestEnv(t)
	out, err := s.demo(t, "--once", "--from", sampleTree(t)).Output()
	if code := exitCode(t, err); code != 0 {
		t.Fatalf("exit code %d\n%s", code, out)
	}
	text := string(out)
	for part, count := range map[string]int{
		"  equal\n": 11, "DIFFERENT": 0, ", full, ": 2, "both sides recorded: ": 6, addedFile + " is back": 1,
		"were encrypted": 1, "✓ Returned photos": 1, "✓ Took over vault usb": 1, "(with 1 nested subvolume) is live": 2,
		"$ btrmesh status\n": 1, "\nSummary\n✓ Two appliances": 1, "✓ A new appliance recovered": 1,
		"\nnas-b$ ": 2, "\nnas-c$ ": 1, // the joins and the failover; nas-a runs the rest
	} {
		if got := strings.Count(text, part); got != count {
			t.Errorf("%q stands there %d times, want %d\n%s", part, got, count, text)
		}
	}
	s.wantNothingLeft(t)
}

//test:long
func TestDemo_WaitsForInterrupt(t *testing.T) {
	s := newTestEnv(t)
	for _, sig := range []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
		c := s.demo(t, "--from", sampleTree(t))
		out := start(t, c)
		readUntil(t, out, "Ctrl-C stops the daemons and removes everything.")
		must(t, c.Process.Signal(sig))
		readUntil(t, out, "Stopping")
		if code := exitCode(t, c.Wait()); code != 0 {
			t.Errorf("%v: exit code %d", sig, code)
		}
		s.wantNothingLeft(t)
	}
}

//test:full
func TestDemo_CleansUpAfterInterrupt(t *testing.T) {
	s := newTestEnv(t)
	for _, part := range []string{"Copying", "1. ", "nas-b$ btrmesh pair join", "nas-a$ btrmesh sync", "nas-a$ btrmesh rollback"} {
		c := s.demo(t, "--from", sampleTree(t))
		out := start(t, c)
		readUntil(t, out, part)
		must(t, c.Process.Signal(syscall.SIGINT))
		_, err := io.Copy(io.Discard, out)
		must(t, err)
		if code := exitCode(t, c.Wait()); code != problem.ExitInterrupted {
			t.Errorf("after %q: exit code %d", part, code)
		}
		s.wantNothingLeft(t)
	}
}

//test:full
func TestDemo_CleansUpAfterClosedPipe(t *testing.T) {
	s := newTestEnv(t)
	c := s.demo(t, "--from", sampleTree(t))
	out := start(t, c)
	readUntil(t, out, "1. ")
	must(t, out.Close())
	if code := exitCode(t, c.Wait()); code == 0 || code >= 131 {
		t.Errorf("exit code %d", code)
	}
}

//test:full
func TestDemo_FailsWhenDaemonDies(t *testing.T) {
	s := newTestEnv(t)
	c := s.demo(t, "--from", sampleTree(t))
	var errs bytes.Buffer
	c.Stderr = &errs
	out := start(t, c)
	readUntil(t, out, "Ctrl-C stops")
	for _, pid := range s.processes(t) {
		if pid != c.Process.Pid {
			must(t, syscall.Kill(pid, syscall.SIGKILL))
			break
		}
	}
	readUntil(t, out, "Stopping")
	if code := exitCode(t, c.Wait()); code != problem.ExitFailure || !strings.Contains(errs.String(), "the daemon of nas-") {
		t.Errorf("exit code %d\n%s", code, &errs)
	}
}

//test:long
func TestDemo_KillStopsDaemons(t *testing.T) {
	s := newTestEnv(t)
	c := s.demo(t, "--from", sampleTree(t))
	out := start(t, c)
	readUntil(t, out, "Ctrl-C stops")
	daemons := s.processes(t)
	must(t, c.Process.Kill())
	if code := exitCode(t, c.Wait()); code != 128+int(syscall.SIGKILL) || len(daemons) != 4 {
		t.Errorf("exit code %d, processes %v", code, daemons)
	}
	for deadline := time.Now().Add(time.Minute); len(s.processes(t)) > 0 && time.Now().Before(deadline); {
		<-time.After(20 * time.Millisecond)
	}
	if left := s.processes(t); len(left) > 0 {
		t.Errorf("daemons outlived the demo: %v", left)
	}
	for _, mount := range glob(t, s.temporary+"/*/nas-*/"+poolName) { // the killed demo cannot clean up
		must(t, unmountWhenFree(mount))
	}
	for _, dir := range glob(t, s.temporary+"/*") {
		must(t, os.RemoveAll(dir))
	}
}

// unmountWhenFree waits for killed processes to close their files, which they do after /proc has stopped naming their program.
func unmountWhenFree(mount string) error {
	deadline := time.Now().Add(time.Minute)
	for {
		err := syscall.Unmount(mount, 0)
		if !errors.Is(err, syscall.EBUSY) || time.Now().After(deadline) {
			return err
		}
		<-time.After(20 * time.Millisecond)
	}
}

//test:full
func TestDemo_KeepPreservesFiles(t *testing.T) {
	s := newTestEnv(t)
	dir := filepath.Join(t.TempDir(), "kept")
	if out, err := s.demo(t, "--once", "--from", sampleTree(t), "--keep", dir).Output(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, name := range []string{"nas-a", "nas-b", "nas-c"} {
		for _, file := range []string{"tank.btrfs", "daemon.log"} {
			if info, err := os.Stat(filepath.Join(dir, name, file)); err != nil || info.Size() == 0 {
				t.Errorf("%s of %s is not there (%v)", file, name, err)
			}
		}
	}
	if mounts, err := os.ReadFile("/proc/self/mountinfo"); err != nil || bytes.Contains(mounts, []byte(dir)) {
		t.Errorf("still mounted (%v)", err)
	}
	if err := s.demo(t, "--once", "--keep", dir).Run(); exitCode(t, err) != problem.ExitFailure {
		t.Errorf("a second demo took the same directory (%v)", err)
	}
}

//test:full
func TestDemo_ReportsMissingLoopDevices(t *testing.T) {
	if _, err := os.Stat("/dev/loop-control"); errors.Is(err, fs.ErrNotExist) {
		t.Fatal("this machine has no loop devices")
	}
	s := newTestEnv(t)
	c := s.demo(t, "--once", "--from", sampleTree(t))
	// A mount namespace of its own with an empty /dev.
	c.Args = append([]string{"unshare", "-m", "sh", "-c", `mount -t tmpfs none /dev && exec "$@"`, "sh"}, append([]string{s.program}, c.Args[1:]...)...)
	path, err := exec.LookPath("unshare")
	must(t, err)
	c.Path = path
	c.Stderr = nil
	out, err := c.CombinedOutput()
	if code := exitCode(t, err); code != problem.ExitFailure ||
		!strings.Contains(string(out), "the demo needs loop devices") {
		t.Errorf("exit code %d\n%s", code, out)
	}
}
