//go:build root

package main

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// daemonLog collects what a daemon prints; it is read while it runs.
type daemonLog struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

// Write appends to the log.
func (l *daemonLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(p)
}

func (l *daemonLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

// node is a test daemon with all its files in one directory.
type node struct {
	dir  string
	cmd  *exec.Cmd
	log  *daemonLog
	told *net.UnixConn // receives the daemon's systemd notifications
}

// newNode prepares a daemon; port 0 lets the kernel choose.
func newNode(t *testing.T, dir, socket string, port int) *node {
	t.Helper()
	n := &node{dir: dir, log: new(daemonLog)}
	n.cmd = exec.Command("../../test/as-service", "btrmesh", "daemon",
		"--state", filepath.Join(dir, "state"), "--config", config(t, "name = \"nas-t\"\n"),
		"--socket", filepath.Join(dir, socket), "--listen", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	n.cmd.Stderr = n.log
	return n
}

// start runs the daemon until it tells systemd that it is ready.
func (n *node) start(t *testing.T) {
	t.Helper()
	told, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(n.dir, "notify"), Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	n.cmd.Env = append(os.Environ(), "NOTIFY_SOCKET="+filepath.Join(n.dir, "notify"))
	if err := n.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = n.cmd.Process.Kill() // it may have ended
		if err := told.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := told.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	n.told = told
	n.wantAlive(t)
}

// wantAlive waits for a readiness and watchdog notification.
func (n *node) wantAlive(t *testing.T) {
	t.Helper()
	buf := make([]byte, 1024)
	count, err := n.told.Read(buf)
	if err != nil || string(buf[:count]) != "READY=1\nWATCHDOG=1\nSTATUS=nas-t: 0 runs, 0 of 0 other appliances online" {
		t.Fatalf("systemd was told %q, %v; the log is\n%s", buf[:count], err, n.log)
	}
}

// exit waits for the daemon and returns its exit code.
func (n *node) exit(t *testing.T) int {
	t.Helper()
	_ = n.cmd.Wait() // the exit code is checked instead
	return n.cmd.ProcessState.ExitCode()
}

func TestDaemon_ServesUntilSIGTERM(t *testing.T) {
	dir := t.TempDir()
	n := newNode(t, dir, "s.sock", 0)
	n.start(t)
	code, out, errs := runArgs(t, "status", "--socket", filepath.Join(dir, "s.sock"))
	if code != 0 || !strings.HasPrefix(out, "nas-t   btrmesh ") {
		t.Errorf("status exits with %d, prints %q and %q", code, out, errs)
	}
	n.wantAlive(t) // the watchdog requires repeated notifications
	if err := n.cmd.Process.Signal(syscall.SIGUSR1); err != nil {
		t.Fatal(err)
	}
	n.wantLog(t, "says=\"nothing is replicated yet\"")
	if err := n.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := n.exit(t); code != 0 {
		t.Errorf("daemon exits with %d:\n%s", code, n.log)
	}
	if !strings.Contains(n.log.String(), "appliance stopped") {
		t.Errorf("log is\n%s", n.log)
	}
}

// wantLog waits until the log has text.
func (n *node) wantLog(t *testing.T, text string) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !strings.Contains(n.log.String(), text); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("no %q in the log:\n%s", text, n.log)
		}
	}
}

func TestDaemon_SurvivesClosedLogPipe(t *testing.T) {
	dir := t.TempDir()
	n := newNode(t, dir, "s.sock", 0)
	reader, log, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	n.cmd.Stderr = log
	go func() { _, _ = io.Copy(n.log, reader) }() // until it is closed
	n.start(t)
	if err := errors.Join(log.Close(), reader.Close()); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"service", "off"}, {"service", "on"}} { // each writes a line
		if code, _, errs := runArgs(t, append(args, "--socket", filepath.Join(dir, "s.sock"))...); code != 0 {
			t.Fatalf("%v exits with %d: %s", args, code, errs)
		}
	}
	if err := n.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := n.exit(t); code != 0 {
		t.Errorf("daemon exits with %d", code)
	}
}

func TestDaemon_ReloadsOnSIGHUP(t *testing.T) {
	dir := t.TempDir()
	n := newNode(t, dir, "s.sock", 0)
	path := config(t, "name = \"nas-t\"\n")
	n.cmd.Args = append(n.cmd.Args, "--config", path)
	n.start(t)
	for _, step := range []struct{ text, want, status string }{
		{"name = \"nas-t\"\n[log]\nlevel = \"warn\"\nformat = \"json\"\n", `to apply the changed settings" settings=[log.format]`, "restart btrmesh to apply these configuration changes: log.format."},
		{"name = \"nas-t\"\nprot = 1\n", `keeping the current settings" err="` + path + `:2:1: unknown key \"prot\"."`, "the next start will fail: " + path + ":2:1: unknown key"},
		{"name = \"nas-t\"\n[log]\nlevel = \"debug\"\n", `msg="configuration reloaded" log_level=debug`, ""},
	} {
		if err := os.WriteFile(path, []byte(step.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := n.cmd.Process.Signal(syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
		n.wantLog(t, step.want)
		_, out, _ := runArgs(t, "status", "--socket", filepath.Join(dir, "s.sock"))
		if told := strings.Contains(out, "configuration"); told != (step.status != "") || !strings.Contains(out, step.status) {
			t.Errorf("status should say %q:\n%s", step.status, out)
		}
	}
	if strings.Contains(n.log.String(), "log_level=warn") {
		t.Errorf("a daemon that logs warnings alone logs\n%s", n.log)
	}
}

func TestDaemon_RejectsSecondInstance(t *testing.T) {
	dir := t.TempDir()
	first := newNode(t, dir, "s.sock", 0)
	first.start(t)
	second := newNode(t, dir, "s2.sock", 0)
	if err := second.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	code, pid := second.exit(t), strconv.Itoa(first.cmd.Process.Pid)
	want := "btrmesh: error: another btrmesh daemon uses " + filepath.Join(dir, "state") + " (pid " + pid + ").\n"
	if code != control.ExitConflict || !strings.HasSuffix(second.log.String(), want) {
		t.Errorf("exit is %d, log is\n%s", code, second.log)
	}
}

func TestDaemon_ReportsPortInUse(t *testing.T) {
	held, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := held.Close(); err != nil {
			t.Error(err)
		}
	}()
	_, text, err := net.SplitHostPort(held.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	port, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	n := newNode(t, t.TempDir(), "s.sock", port)
	if err := n.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	want := "error: udp " + text + " is in use. Set port in /etc/btrmesh/config.toml.\n"
	if code := n.exit(t); code != control.ExitFailure || !strings.Contains(n.log.String(), want) {
		t.Errorf("exit is %d, log is\n%s", code, n.log)
	}
}

func TestDaemon_RejectsLoosePermissions(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "state"), 0o755); err != nil {
		t.Fatal(err)
	}
	n := newNode(t, dir, "s.sock", 0)
	if err := n.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if code := n.exit(t); code != control.ExitConflict || !strings.Contains(n.log.String(), "hint: sudo chmod 0700 ") {
		t.Errorf("exit is %d, log is\n%s", code, n.log)
	}
}

func TestDaemon_ReportsMissingCapability(t *testing.T) {
	for _, name := range []string{"fsetid", "sys_ptrace", "kill"} {
		t.Run(name, func(t *testing.T) {
			dir, capability := t.TempDir(), "CAP_"+strings.ToUpper(name)
			n := newNode(t, dir, "s.sock", 0)
			n.cmd.Args = append([]string{"setpriv", "--bounding-set", "-" + name}, n.cmd.Args[1:]...)
			n.cmd.Path, n.cmd.Err = exec.LookPath("setpriv")
			out, err := exec.Command(n.cmd.Path, append(slices.Clone(n.cmd.Args[1:]), "--check")...).CombinedOutput()
			if err != nil || !strings.Contains(string(out), "CapabilityBoundingSet="+capability) {
				t.Errorf("daemon --check prints %q, %v", out, err)
			}
			n.start(t)
			_, status, errs := runArgs(t, "status", "--socket", filepath.Join(dir, "s.sock"))
			if !strings.Contains(status, "btrmesh runs without "+capability) {
				t.Errorf("status prints %q and %q", status, errs)
			}
		})
	}
}

func TestDaemon_UnitGrantsAllRequiredCapabilities(t *testing.T) {
	n := newNode(t, t.TempDir(), "s.sock", 0)
	out, err := exec.Command(n.cmd.Path, append(n.cmd.Args[1:], "--check")...).CombinedOutput()
	if err != nil || strings.Contains(string(out), "CAP_") {
		t.Errorf("daemon --check prints %q, %v", out, err)
	}
}

func TestBundle_OmitsDaemonSecrets(t *testing.T) {
	dir := t.TempDir()
	n := newNode(t, dir, "s.sock", 0)
	socket, file := filepath.Join(dir, "s.sock"), filepath.Join(dir, "bundle.tar.gz")
	path := config(t, "name = \"nas-t\"\n[alerts]\nwebhook = \"http://127.0.0.1:1/canary-hook\"\nmail = \"a@example.org\"\nserver = \"smtp://me:canary-password@127.0.0.1:1\"\nheartbeat = \"http://127.0.0.1:1/canary-beat\"\n")
	n.cmd.Args = append(n.cmd.Args, "--config", path)
	n.start(t)
	code, invite, _ := runArgs(t, "pair", "invite", "--no-wait", "--json", "--socket", socket)
	secret := regexp.MustCompile(`bm1-[A-Za-z0-9-]+`).FindString(invite)
	if code != 0 || secret == "" {
		t.Fatalf("no invite in %q", invite)
	}
	if code, _, errs := runArgs(t, "alert", "add", "ntfy", "http://127.0.0.1:1/canary-topic", "--socket", socket); code != 0 {
		t.Fatal(errs)
	}
	runArgs(t, "alert", "test", "--socket", socket) // fails with an explanation
	if code, _, errs := runArgs(t, "debug", "bundle", "--socket", socket, "--config", path, "-o", file); code != 0 {
		t.Fatal(errs)
	}
	text, err := exec.Command("tar", "-xzOf", file).Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"kind":"status"`, `"check":"pools"`, "invite.opened", "btrmesh_build_info", "goroutine profile", "(left out)"} {
		if !strings.Contains(string(text), want) {
			t.Errorf("no %s in the bundle", want)
		}
	}
	for _, told := range []string{string(text), n.log.String()} {
		for _, canary := range []string{"canary", secret, secret[len(secret)-12:]} {
			if i := strings.Index(told, canary); i >= 0 {
				t.Errorf("it tells a secret: %s", told[max(0, i-80):min(len(told), i+40)])
			}
		}
	}
}
