package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"btrmesh/btrfs/image"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// The names of each appliance's pool, and of the share.
const (
	poolName  = "tank"
	shareName = "photos"
)

// appliance is a simulated NAS: a mounted btrfs image and a daemon running as a child process.
type appliance struct {
	name    string
	dir     string // contains all its files
	program string
	address string // HOST:PORT of the daemon
	mounted *image.Mounted
	client  *control.Client
	stop    func() error // stops the daemon and waits for it
}

// newAppliance creates an appliance below dir with a pool of size bytes. The pool has no label, so a real
// daemon on the same machine ignores it.
func newAppliance(dir, name, address string, size int64) (*appliance, error) {
	a := &appliance{name: name, dir: filepath.Join(dir, name), address: address, stop: func() error { return nil }}
	a.client = control.NewClient(a.socket(), 10*time.Second)
	program, err := os.Executable()
	a.program = program
	if err := errors.Join(err, os.MkdirAll(a.pool(), 0o700)); err != nil {
		return nil, err
	}
	err = image.Create(a.image(), size, "")
	if errors.Is(err, exec.ErrNotFound) {
		return nil, problem.Errorf(codeNeeds, "the demo needs mkfs.btrfs.").Hint(hint.Shell("sudo apt install btrfs-progs"))
	}
	if err == nil {
		a.mounted, err = image.Mount(a.image(), a.pool(), "noatime,nodev,nosuid")
	}
	if err != nil {
		return nil, problem.Errorf(codeNeeds, "the demo needs loop devices, btrfs and the right to mount: %v.", err).
			Fact("if this is a container, run the demo on the host").Hint(hint.Shell("sudo modprobe -a loop btrfs"))
	}
	return a, nil
}

func (a *appliance) socket() string { return filepath.Join(a.dir, "btrmesh.sock") }
func (a *appliance) image() string  { return filepath.Join(a.dir, poolName+".btrfs") }
func (a *appliance) log() string    { return filepath.Join(a.dir, "daemon.log") }
func (a *appliance) pool() string   { return filepath.Join(a.dir, poolName) }

// share returns the path of the original or promoted share.
func (a *appliance) share() string { return filepath.Join(a.pool(), shareName) }

// start runs the daemon until stop is called. It calls died if the daemon exits earlier.
func (a *appliance) start(ctx context.Context, died context.CancelCauseFunc) {
	ctx, end := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan error, 1)
	go func() {
		err := a.daemon(ctx)
		if ctx.Err() == nil {
			died(err)
			err = nil
		}
		ended <- err
	}()
	a.stop = sync.OnceValue(func() error {
		end()
		return <-ended
	})
}

// daemon runs the daemon until ctx is done. If it exits earlier, the error includes the end of its log.
func (a *appliance) daemon(ctx context.Context) error {
	log, err := os.OpenFile(a.log(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close() //nolint:errcheck // only the child writes to it
	err = a.run(ctx, log, "daemon", "--config", os.DevNull, "--state", filepath.Join(a.dir, "state"), "--socket", a.socket(),
		"--listen", a.address, "--discover", "off", "--name", a.name, "--pool", poolName+"="+a.pool())
	if ctx.Err() != nil && (err == nil || errors.Is(err, context.Canceled)) {
		return nil
	}
	e := problem.Errorf(codeFailed, "the daemon of %s ended: %v.", a.name, err)
	text, _ := os.ReadFile(a.log()) // the log is optional detail
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	for _, line := range lines[max(0, len(lines)-5):] {
		e = e.Fact("%s", line)
	}
	return e
}

// run runs btrmesh in a new process group, so that Ctrl-C reaches only the demo. When ctx is done, the child
// gets SIGTERM, and SIGKILL ten seconds later.
func (a *appliance) run(ctx context.Context, out io.Writer, args ...string) error {
	c := exec.CommandContext(ctx, a.program, args...)
	c.Env = append(os.Environ(), "BTRMESH_SOCKET="+a.socket(), "NOTIFY_SOCKET=") // do not notify the demo's supervisor
	c.Stdout, c.Stderr = out, out
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	c.Cancel = func() error { return c.Process.Signal(syscall.SIGTERM) }
	c.WaitDelay = 10 * time.Second
	// Pdeathsig fires when the thread that started the child exits, so keep that thread alive. See
	// PR_SET_PDEATHSIG in prctl(2).
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	return c.Run()
}

// ready waits until the daemon answers, for a minute at most.
func (a *appliance) ready(ctx context.Context) error {
	ctx, stop := context.WithTimeoutCause(ctx, time.Minute, fmt.Errorf("%s is not up after a minute", a.name))
	defer stop()
	for ctx.Err() == nil {
		if _, err := control.Call(ctx, a.client, control.RouteVersion, control.None{}); err == nil {
			return nil
		}
		<-time.After(20 * time.Millisecond)
	}
	return context.Cause(ctx)
}

// replica returns the directory of the newest copy of a subvolume.
func (a *appliance) replica(ctx context.Context, share string) (string, error) {
	list, err := control.Call(ctx, a.client, control.RouteReplicas, control.Where{})
	if err != nil {
		return "", err
	}
	for _, r := range list.Value {
		if r.Share == share {
			return filepath.Join(r.Path, "latest"), nil
		}
	}
	return "", fmt.Errorf("%s has no replica of %s", a.name, share)
}
