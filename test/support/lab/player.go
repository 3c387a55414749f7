package lab

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/shell"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/sftptest"
)

// Player runs a script on a lab of its own. Commands run in the network namespace of their
// appliance, which has no route out of the lab.
type Player struct {
	Reader
	script   Script
	Dir      string        // the working directory of all commands
	Upgraded string        // the binary that the verb upgrade installs
	spawned  *shellJob     // nil if no command runs in the background
	Observed map[int]Facts // by line of the script
}

// NewPlayer starts a daemon of binary for each appliance that the script names.
func NewPlayer(t *testing.T, s Script, binary string) *Player {
	t.Helper()
	var hosts []string
	for _, step := range s.Steps {
		hosts = append(hosts, step.host)
	}
	slices.Sort(hosts)
	p := &Player{script: s, Dir: t.TempDir(), Upgraded: Program(t), Observed: map[int]Facts{}}
	p.Lab = New(t, slices.Compact(hosts)...)
	for i, a := range p.Nodes {
		a.Binary = binary
		a.Start()
		p.Substitute(fmt.Sprintf("192.168.1.%d", 10+i), a.Addr)
	}
	if slices.ContainsFunc(s.Steps, func(step ScriptStep) bool { return strings.Contains(step.Text, "/mnt/usb") }) {
		p.Substitute("/mnt/usb", btrfstest.NewPool(t, btrfstest.PoolOptions{Size: PoolSize}).Path())
	}
	return p
}

// Play performs all steps.
func (p *Player) Play() {
	p.T.Helper()
	p.play(func(ScriptStep) {})
}

func (p *Player) play(afterStep func(ScriptStep)) {
	p.T.Helper()
	for _, step := range p.script.Steps {
		p.T.Logf("%s:%d: %s %s %s", p.script.Name, step.Line, step.host, step.Verb, step.Text)
		p.perform(p.Host(step.host), step)
		afterStep(step)
	}
	if p.spawned != nil {
		p.T.Error("the script does not wait for the command that it spawned")
	}
}

func (p *Player) perform(a *Appliance, step ScriptStep) {
	p.T.Helper()
	switch step.Verb {
	case "$":
		p.launch(a, step.Text).mustSucceed()
	case "until":
		p.repeat(a, step.Text)
	case "let":
		shown, command, _ := strings.Cut(step.Text, " = ")
		p.Substitute(shown, strings.TrimSpace(p.launch(a, command).mustSucceed()))
	case "compare":
		p.Observed[step.Line] = p.observe(a, step.Text)
	case "terminal":
		screen, exit := a.onTerminal(p.command(a, step.Text))
		p.T.Log(screen)
		p.Observed[step.Line] = Facts{"exit": {strconv.Itoa(exit)}}
	case "spawn":
		p.spawned = p.launch(a, step.Text)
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
func (p *Player) operate(a *Appliance, step ScriptStep) {
	p.T.Helper()
	switch step.Verb {
	case "pair":
		Pair(a, p.Host(step.Text))
	case "sees":
		name, state, _ := strings.Cut(step.Text, " ")
		p.WaitFor(step.Text, func() string { return p.Missing([]*Appliance{p.Host(name)}, state, a) })
	case "replicate":
		a.RunAll()
	case "stop":
		a.Kill(syscall.SIGTERM)
	case "start":
		a.Start()
	case "upgrade":
		p.upgrade(a, strings.Fields(step.Text))
	case "groups":
		a.Kill(syscall.SIGTERM)
		a.StartWithGroups()
	case "sshserver":
		server := p.StartSSHServer(p.T.TempDir())
		p.Substitute("SSH_VAULT", sftptest.Location(server.Address, "vault"))
		p.Substitute("SSH_LOGIN", shell.Command("--host-key %s --ssh-key %s", server.Fingerprint, server.KeyFile))
	case "newdisk":
		a.ReplaceDisk()
	case "usbdisk":
		a.Kill(syscall.SIGTERM)
		if step.Text == "" {
			a.Shelf = btrfstest.NewPool(p.T, btrfstest.PoolOptions{Size: PoolSize}).Path()
		} else {
			a.Shelf = p.Host(step.Text).Shelf
		}
		a.Start()
	default:
		p.T.Fatalf("unknown verb %q", step.Verb)
	}
}

func (p *Player) repeat(a *Appliance, line string) {
	p.T.Helper()
	p.WaitFor(line, func() string {
		job := p.launch(a, line)
		if job.wait() == 0 {
			return ""
		}
		time.Sleep(250 * time.Millisecond)
		return job.String()
	})
}

// launch starts a line of a script in bash.
func (p *Player) launch(a *Appliance, line string) *shellJob {
	p.T.Helper()
	return startShellJob(p.T, p.command(a, line))
}

func (p *Player) command(a *Appliance, line string) *exec.Cmd {
	p.T.Helper()
	var values []string
	for _, v := range p.values {
		values = append(values, v.shown, v.actual)
	}
	values = append(values, "/mnt/tank", a.Pool.Path(), "/tank", a.Pool.Path(), "/run/btrmesh/btrmesh.sock", a.Socket())
	prelude, err := filepath.Abs("../testdata/scripts/prelude.bash")
	if err != nil {
		p.T.Fatal(err)
	}
	cmd := a.Inside("bash", "-c", strings.NewReplacer(values...).Replace(line))
	cmd.Dir = p.Dir
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "TMPDIR=" + os.Getenv("TMPDIR"), "HOME=" + p.Dir, "BASH_ENV=" + prelude,
		"PROGRAM=" + a.Binary, "POOL=" + a.Pool.Path(),
		"BTRMESH_SOCKET=" + a.Socket(), "BTRMESH_CONFIG=" + a.Config, "BTRMESH_STATE=" + filepath.Join(a.Dir, "state"),
		"BTRMESH_TIMEOUT=" + Patience.String(),
	}
	return cmd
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
	if cmd.Stdout == nil {
		cmd.Stdout = &j.stdout
		cmd.Stderr = &j.stderr
	}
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
	watchdog := time.AfterFunc(3*Patience, func() { j.signal(syscall.SIGKILL) })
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

// upgrade restarts some appliances with p.Upgraded. It stops all of them first.
func (p *Player) upgrade(first *Appliance, others []string) {
	all := []*Appliance{first}
	for _, name := range others {
		all = append(all, p.Host(name))
	}
	for _, a := range all {
		a.Kill(syscall.SIGTERM)
	}
	for _, a := range all {
		a.Binary = p.Upgraded
		a.Start()
	}
}
