//go:build root

package install

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/test/support/daemon"
	"btrmesh/test/support/lab"
)

// service is a daemon without pools, with a stand-in for systemd.
type service struct {
	daemon.Config
	process *daemon.Process
	systemd *net.UnixConn // receives the daemon's notifications
}

// newService prepares a daemon that takes its name from the configuration file.
func newService(t *testing.T) *service {
	t.Helper()
	n := &service{Program: lab.Program(t), Dir: t.TempDir(), Listen: "127.0.0.1:0"}
	n.configure(t, "name = \"nas-t\"\n")
	return n
}

func (n *service) configure(t *testing.T, text string) {
	t.Helper()
	must(t, os.WriteFile(n.ConfigFile(), []byte(text), 0o600))
}

// start runs the daemon until it tells systemd that it is ready.
func (n *service) start(t *testing.T) {
	t.Helper()
	path := filepath.Join(n.Dir, "notify")
	var err error
	n.systemd, err = net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	must(t, err)
	t.Cleanup(func() { must(t, n.systemd.Close()) })
	must(t, n.systemd.SetReadDeadline(time.Now().Add(time.Minute)))
	n.Env = []string{"NOTIFY_SOCKET=" + path}
	n.process, err = daemon.Start(t.Context(), n.Config)
	must(t, err)
	t.Cleanup(func() { n.process.Stop(syscall.SIGKILL) })
	n.wantAlive(t)
}

// wantAlive waits for a readiness and watchdog notification.
func (n *service) wantAlive(t *testing.T) {
	t.Helper()
	buf := make([]byte, 1024)
	count, err := n.systemd.Read(buf)
	if err != nil || string(buf[:count]) != "READY=1\nWATCHDOG=1\nSTATUS=nas-t: 0 runs, 0 of 0 other appliances online" {
		t.Fatalf("systemd was told %q, %v; the log is\n%s", buf[:count], err, n.Log())
	}
}

// runToEnd runs a daemon that exits by itself, with further flags.
func (n *service) runToEnd(t *testing.T, flags ...string) (code int, output string) {
	t.Helper()
	cmd, err := n.Command(t.Context())
	must(t, err)
	cmd.Args = append(cmd.Args, flags...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

// run runs a client command.
func (n *service) run(t *testing.T, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	client := lab.Appliance{T: t, Binary: n.Program, Dir: n.Dir}
	return client.Run(args...)
}

//test:full
func TestDaemon_ServesUntilSIGTERM(t *testing.T) {
	n := newService(t)
	n.start(t)
	out, errs, code := n.run(t, "status", "--verbose")
	if code != 0 || !strings.HasPrefix(out, "nas-t   btrmesh ") {
		t.Errorf("status exits with %d, prints %q and %q", code, out, errs)
	}
	n.wantAlive(t) // the watchdog requires repeated notifications
	if err := n.process.Signal(syscall.SIGUSR1); err != nil {
		t.Fatal(err)
	}
	n.wantLog(t, "says=\"nothing is replicated yet\"")
	if code := n.process.Stop(syscall.SIGTERM).ExitCode(); code != 0 {
		t.Errorf("daemon exits with %d:\n%s", code, n.Log())
	}
	if !strings.Contains(n.Log(), "appliance stopped") {
		t.Errorf("log is\n%s", n.Log())
	}
}

// wantLog waits until the log has text.
func (n *service) wantLog(t *testing.T, text string) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !strings.Contains(n.Log(), text); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("no %q in the log:\n%s", text, n.Log())
		}
	}
}

func TestDaemon_SurvivesClosedLogPipe(t *testing.T) {
	n := newService(t)
	pipe := filepath.Join(n.Dir, "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	reader, err := os.OpenFile(pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	must(t, err)
	n.Wrapper = []string{"sh", "-c", `exec "$@" 2>"$0"`, pipe}
	n.start(t)
	must(t, reader.Close())
	for _, args := range [][]string{{"service", "off"}, {"service", "on"}} { // each writes a line
		if _, errs, code := n.run(t, args...); code != 0 {
			t.Fatalf("%v exits with %d: %s", args, code, errs)
		}
	}
	if code := n.process.Stop(syscall.SIGTERM).ExitCode(); code != 0 {
		t.Errorf("daemon exits with %d", code)
	}
}

func TestDaemon_ReloadsOnSIGHUP(t *testing.T) {
	n := newService(t)
	path := n.ConfigFile()
	n.start(t)
	for _, step := range []struct{ text, want, status string }{
		{"name = \"nas-t\"\n[log]\nlevel = \"warn\"\nformat = \"json\"\n", `to apply the changed settings" settings=[log.format]`, "restart btrmesh to apply these configuration changes: log.format."},
		{"name = \"nas-t\"\nprot = 1\n", `keeping the current settings" err="` + path + `:2:1: unknown key \"prot\"."`, "the next start will fail: " + path + ":2:1: unknown key"},
		{"name = \"nas-t\"\n[log]\nlevel = \"debug\"\n", `msg="configuration reloaded" log_level=debug`, ""},
	} {
		if err := os.WriteFile(path, []byte(step.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := n.process.Signal(syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
		n.wantLog(t, step.want)
		out, _, _ := n.run(t, "status", "--verbose")
		if told := strings.Contains(out, "configuration"); told != (step.status != "") || !strings.Contains(out, step.status) {
			t.Errorf("status should say %q:\n%s", step.status, out)
		}
	}
	if strings.Contains(n.Log(), "log_level=warn") {
		t.Errorf("a daemon that logs warnings alone logs\n%s", n.Log())
	}
}

func TestDaemon_RejectsSecondInstance(t *testing.T) {
	first := newService(t)
	first.start(t)
	code, log := first.runToEnd(t, "--socket", filepath.Join(first.Dir, "second.sock"))
	pid := strconv.Itoa(first.process.PID())
	want := "btrmesh: error: another btrmesh daemon uses " + first.StateDir() + " (pid " + pid + ").\n"
	if code != problem.ExitConflict || !strings.HasSuffix(log, want) {
		t.Errorf("exit is %d, log is\n%s", code, log)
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
	n := newService(t)
	n.Listen = held.LocalAddr().String()
	want := "error: udp " + text + " is in use. Set port in /etc/btrmesh/config.toml.\n"
	if code, log := n.runToEnd(t); code != problem.ExitFailure || !strings.Contains(log, want) {
		t.Errorf("exit is %d, log is\n%s", code, log)
	}
}

func TestDaemon_RejectsLoosePermissions(t *testing.T) {
	n := newService(t)
	must(t, os.Mkdir(n.StateDir(), 0o755))
	if code, log := n.runToEnd(t); code != problem.ExitConflict || !strings.Contains(log, "hint: sudo chmod 0700 ") {
		t.Errorf("exit is %d, log is\n%s", code, log)
	}
}

func TestDaemon_ReportsMissingCapability(t *testing.T) {
	for _, name := range []string{"fsetid", "sys_ptrace", "kill"} {
		t.Run(name, func(t *testing.T) {
			capability := "CAP_" + strings.ToUpper(name)
			n := newService(t)
			n.Wrapper = []string{"setpriv", "--bounding-set", "-" + name}
			code, out := n.runToEnd(t, "--check")
			if code != 0 || !strings.Contains(out, "CapabilityBoundingSet="+capability) {
				t.Errorf("daemon --check prints %q and exits with %d", out, code)
			}
			n.start(t)
			status, errs, _ := n.run(t, "status", "--verbose")
			if !strings.Contains(status, "btrmesh runs without "+capability) {
				t.Errorf("status prints %q and %q", status, errs)
			}
		})
	}
}

func TestDaemon_UnitGrantsAllRequiredCapabilities(t *testing.T) {
	n := newService(t)
	code, out := n.runToEnd(t, "--check")
	if code != 0 || strings.Contains(out, "CAP_") {
		t.Errorf("daemon --check prints %q and exits with %d", out, code)
	}
}

func TestBundle_OmitsDaemonSecrets(t *testing.T) {
	n := newService(t)
	file := filepath.Join(n.Dir, "bundle.tar.gz")
	n.configure(t, "name = \"nas-t\"\n[alerts]\nwebhook = \"http://127.0.0.1:1/canary-hook\"\nmail = \"a@example.org\"\nserver = \"smtp://me:canary-password@127.0.0.1:1\"\nheartbeat = \"http://127.0.0.1:1/canary-beat\"\n")
	n.start(t)
	invite, _, code := n.run(t, "pair", "invite", "--no-wait", "--json")
	secret := regexp.MustCompile(`bm1-[A-Za-z0-9-]+`).FindString(invite)
	if code != 0 || secret == "" {
		t.Fatalf("no invite in %q", invite)
	}
	if _, errs, code := n.run(t, "alert", "add", "ntfy", "http://127.0.0.1:1/canary-topic"); code != 0 {
		t.Fatal(errs)
	}
	n.run(t, "alert", "test") // fails with an explanation
	if _, errs, code := n.run(t, "debug", "bundle", "--config", n.ConfigFile(), "-o", file); code != 0 {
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
	for _, told := range []string{string(text), n.Log()} {
		for _, canary := range []string{"canary", secret, secret[len(secret)-12:]} {
			if i := strings.Index(told, canary); i >= 0 {
				t.Errorf("it tells a secret: %s", told[max(0, i-80):min(len(told), i+40)])
			}
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
