//go:build root

package test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
)

// player runs a script on a lab of its own. Commands run in the network namespace of their
// appliance, which has no route out of the lab.
type player struct {
	reader
	script   script
	dir      string        // the working directory of all commands
	upgraded string        // the binary that the verb upgrade installs
	spawned  *shellJob     // nil if no command runs in the background
	observed map[int]facts // by line of the script
}

// newPlayer starts a daemon of binary for each appliance that the script names.
func newPlayer(t *testing.T, s script, binary string) *player {
	t.Helper()
	var hosts []string
	for _, step := range s.steps {
		hosts = append(hosts, step.host)
	}
	slices.Sort(hosts)
	p := &player{script: s, dir: t.TempDir(), upgraded: program, observed: map[int]facts{}}
	p.lab = newLab(t, slices.Compact(hosts)...)
	for i, a := range p.nodes {
		a.binary = binary
		a.start()
		p.substitute(fmt.Sprintf("192.168.1.%d", 10+i), a.addr)
	}
	if slices.ContainsFunc(s.steps, func(step scriptStep) bool { return strings.Contains(step.text, "/mnt/usb") }) {
		p.substitute("/mnt/usb", btrfstest.NewPool(t, btrfstest.PoolOptions{Size: poolSize}).Path())
	}
	return p
}

func (p *player) play() {
	p.t.Helper()
	for _, step := range p.script.steps {
		p.t.Logf("%s:%d: %s %s %s", p.script.name, step.line, step.host, step.verb, step.text)
		p.perform(p.host(step.host), step)
	}
	if p.spawned != nil {
		p.t.Error("the script does not wait for the command that it spawned")
	}
}

func (p *player) perform(a *appliance, step scriptStep) {
	p.t.Helper()
	switch step.verb {
	case "$":
		p.launch(a, step.text).mustSucceed()
	case "until":
		p.repeat(a, step.text)
	case "let":
		shown, command, _ := strings.Cut(step.text, " = ")
		p.substitute(shown, strings.TrimSpace(p.launch(a, command).mustSucceed()))
	case "compare":
		p.observed[step.line] = p.observe(a, step.text)
	case "spawn":
		p.spawned = p.launch(a, step.text)
	case "interrupt":
		p.spawned.signal(syscall.SIGINT)
	case "wait":
		p.spawned.mustSucceed()
		p.spawned = nil
	default:
		p.operate(a, step)
	}
}

// operate performs the steps that have no shell command.
func (p *player) operate(a *appliance, step scriptStep) {
	p.t.Helper()
	switch step.verb {
	case "pair":
		pair(a, p.host(step.text))
	case "sees":
		name, state, _ := strings.Cut(step.text, " ")
		p.waitFor(step.text, func() string { return p.missing([]*appliance{p.host(name)}, state, a) })
	case "replicate":
		a.runAll()
	case "stop":
		a.kill(syscall.SIGTERM)
	case "start":
		a.start()
	case "upgrade":
		a.kill(syscall.SIGTERM)
		a.binary = p.upgraded
		a.start()
	case "newdisk":
		a.replaceDisk()
	case "usbdisk":
		a.kill(syscall.SIGTERM)
		a.shelf = btrfstest.NewPool(p.t, btrfstest.PoolOptions{Size: poolSize}).Path()
		a.start()
	default:
		p.t.Fatalf("unknown verb %q", step.verb)
	}
}

func (p *player) repeat(a *appliance, line string) {
	p.t.Helper()
	p.waitFor(line, func() string {
		job := p.launch(a, line)
		if job.wait() == 0 {
			return ""
		}
		time.Sleep(250 * time.Millisecond)
		return job.String()
	})
}

// launch starts a line of a script in bash.
func (p *player) launch(a *appliance, line string) *shellJob {
	p.t.Helper()
	var values []string
	for _, v := range p.values {
		values = append(values, v.shown, v.actual)
	}
	values = append(values, "/mnt/tank", a.pool.Path(), "/tank", a.pool.Path(), "/run/btrmesh/btrmesh.sock", a.socket())
	prelude, err := filepath.Abs("testdata/scripts/prelude.bash")
	if err != nil {
		p.t.Fatal(err)
	}
	cmd := a.inside("bash", "-c", strings.NewReplacer(values...).Replace(line))
	cmd.Dir = p.dir
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "TMPDIR=" + os.Getenv("TMPDIR"), "HOME=" + p.dir, "BASH_ENV=" + prelude,
		"PROGRAM=" + a.binary, "POOL=" + a.pool.Path(),
		"BTRMESH_SOCKET=" + a.socket(), "BTRMESH_CONFIG=" + a.config, "BTRMESH_STATE=" + filepath.Join(a.dir, "state"),
		"BTRMESH_TIMEOUT=" + patience.String(),
	}
	return startShellJob(p.t, cmd)
}

// shellJob is a command in a process group of its own.
type shellJob struct {
	t              testing.TB
	cmd            *exec.Cmd
	stdout, stderr bytes.Buffer
}

func startShellJob(tb testing.TB, cmd *exec.Cmd) *shellJob {
	tb.Helper()
	j := &shellJob{t: tb, cmd: cmd}
	cmd.Stdout = &j.stdout
	cmd.Stderr = &j.stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if cmd.ProcessState == nil {
			j.signal(syscall.SIGTERM)
			j.wait()
			tb.Log(j)
		}
	})
	return j
}

func (j *shellJob) signal(sig syscall.Signal) {
	_ = syscall.Kill(-j.cmd.Process.Pid, sig) // it may have exited already
}

// wait returns the exit code. A job that hangs is killed, and fails the test.
func (j *shellJob) wait() int {
	j.t.Helper()
	watchdog := time.AfterFunc(3*patience, func() { j.signal(syscall.SIGKILL) })
	_ = j.cmd.Wait() // ProcessState has the result
	if !watchdog.Stop() {
		j.t.Errorf("the command hangs: %s", j)
	}
	return j.cmd.ProcessState.ExitCode()
}

// mustSucceed waits for the job and returns its stdout.
func (j *shellJob) mustSucceed() string {
	j.t.Helper()
	if j.wait() != 0 {
		j.t.Fatal(j)
	}
	return j.stdout.String()
}

func (j *shellJob) String() string {
	return fmt.Sprintf("%s: %s\n%s%s", j.cmd.Args[len(j.cmd.Args)-1], j.cmd.ProcessState, &j.stdout, &j.stderr)
}
