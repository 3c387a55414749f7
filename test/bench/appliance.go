package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"btrmesh/mesh/control"
)

// poolName is the name of every appliance's pool.
const poolName = "tank"

// buildProgram builds btrmesh into dir.
func buildProgram(ctx context.Context, dir string) (string, error) {
	program := filepath.Join(dir, "btrmesh")
	return program, runTool(ctx, "go", "build", "-o", program, "btrmesh/cmd/btrmesh")
}

// appliance is a real daemon that runs in a network namespace and uses a volume as its pool.
type appliance struct {
	name string
	endpoint
	dir     string // holds the state, configuration, socket and log
	program string
	pool    string // mount point
	client  *control.Client

	cmd *exec.Cmd
	log *os.File
}

// startAppliance creates an appliance and starts its daemon. The caller must stop a non-nil
// appliance even if there is an error.
func (g *workspace) startAppliance(
	ctx context.Context, name, program string, at endpoint, pool *volume,
) (*appliance, error) {
	dir, err := os.MkdirTemp(g.dir, name+"-")
	if err != nil {
		return nil, err
	}
	a := &appliance{name: name, endpoint: at, dir: dir, program: program, pool: pool.pool.Path()}
	a.client = control.NewClient(a.socket(), time.Minute)
	if err := os.WriteFile(filepath.Join(dir, "config.toml"), nil, 0o600); err != nil {
		return a, err
	}
	if a.log, err = os.Create(filepath.Join(dir, "log")); err != nil {
		return a, err
	}
	return a, a.start(ctx)
}

func (a *appliance) socket() string { return filepath.Join(a.dir, "sock") }

func (a *appliance) pid() int { return a.cmd.Process.Pid }

// start starts the daemon and waits until it responds.
func (a *appliance) start(ctx context.Context) error {
	cmd := a.netns.command(ctx, a.program, "daemon", "--state", filepath.Join(a.dir, "state"), "--socket", a.socket(),
		"--listen", a.address+":7945", "--name", a.name, "--pool", poolName+"="+a.pool,
		"--config", filepath.Join(a.dir, "config.toml"), "--discover", "off")
	cmd.Stdout, cmd.Stderr = a.log, a.log
	if err := cmd.Start(); err != nil {
		return err
	}
	a.cmd = cmd
	err := waitFor(ctx, 30*time.Second, a.name+" answers", func() (bool, error) {
		_, err := control.Call(ctx, a.client, control.RouteStatus, control.StatusRequest{})
		return err == nil, nil
	})
	if err != nil {
		logged, _ := os.ReadFile(a.log.Name()) // best effort
		return fmt.Errorf("%w; daemon log: %s", err, logged)
	}
	return nil
}

// stop ends the daemon and removes its files.
func (a *appliance) stop() error {
	if a.cmd != nil {
		_ = a.cmd.Process.Signal(syscall.SIGTERM) // it may have exited already
		_ = a.cmd.Wait()                          // the exit status is irrelevant
	}
	if a.log != nil {
		_ = a.log.Close() // only the daemon wrote to it
	}
	return os.RemoveAll(a.dir)
}

// run runs a btrmesh CLI command against the daemon.
func (a *appliance) run(ctx context.Context, args ...string) error {
	var messages bytes.Buffer
	cmd := exec.CommandContext(ctx, a.program, append([]string{"--socket", a.socket()}, args...)...)
	cmd.Stderr = &messages
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: btrmesh %s: %w: %s", a.name, strings.Join(args, " "), err, messages.String())
	}
	return nil
}

// join adds a to b's mesh and allows b to replicate into a's pool.
func (a *appliance) join(ctx context.Context, b *appliance) error {
	invite, err := control.Call(ctx, b.client, control.RouteInvite, control.CreateInvite{})
	if err != nil {
		return err
	}
	_, err = control.Call(ctx, a.client, control.RouteJoin,
		control.JoinMesh{Code: invite.Value.Code, Address: b.address, ReceiveInto: poolName})
	return err
}

// newest returns the latest run of a task, and an error if that run did not succeed.
func (a *appliance) newest(ctx context.Context, task string) (control.Run, error) {
	runs, err := control.Call(ctx, a.client, control.RouteTaskHistory, control.HistoryRequest{Task: task, Limit: 1})
	if err != nil {
		return control.Run{}, err
	}
	if len(runs.Value) == 0 {
		return control.Run{}, fmt.Errorf("%s: %s has no run", a.name, task)
	}
	last := runs.Value[0]
	if last.Result != control.ResultOK && last.Result != control.ResultUnchanged {
		return last, fmt.Errorf("%s: run %d of %s is %s: %s", a.name, last.Number, task, last.Result, last.Reason)
	}
	return last, nil
}

// removeDaemonData deletes the subvolumes and files that daemons created on the volume.
func (f *volume) removeDaemonData(ctx context.Context) error {
	top := filepath.Join(f.pool.Path(), ".btrmesh")
	ctx = context.WithoutCancel(ctx)
	err := filepath.WalkDir(top, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() || !isSubvolume(path) {
			return err
		}
		if err := runTool(ctx, "btrfs", "-q", "subvolume", "delete", path); err != nil {
			return err
		}
		return fs.SkipDir
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.RemoveAll(top)
}

// isSubvolume reports whether path is the root of a subvolume.
func isSubvolume(path string) bool {
	const subvolumeRootInode = 256
	var st syscall.Stat_t
	return syscall.Lstat(path, &st) == nil && st.Ino == subvolumeRootInode
}

// waitFor polls done until it returns true or an error, or until limit has passed.
func waitFor(ctx context.Context, limit time.Duration, what string, done func() (bool, error)) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("timed out after %v waiting until %s", limit, what))
	defer cancel()
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-ticker.C:
		}
	}
}
