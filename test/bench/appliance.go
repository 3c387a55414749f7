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

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/daemon"
)

// poolName is the name of every appliance's pool.
const poolName = "tank"

// appliance is a real daemon that runs in a network namespace and uses a volume as its pool.
type appliance struct {
	name string
	endpoint
	pool    string // mount point
	config  daemon.Config
	process *daemon.Process
	client  *control.Client
}

// startAppliance creates an appliance and starts its daemon. The caller must stop it.
func (g *workspace) startAppliance(
	ctx context.Context, name, program string, at endpoint, pool *volume,
) (*appliance, error) {
	return g.startApplianceAt(ctx, name, program, at, pool.pool.Path())
}

// startApplianceAt is like startAppliance for the mount point of a pool. Further pools are given as NAME=PATH.
func (g *workspace) startApplianceAt(
	ctx context.Context, name, program string, at endpoint, pool string, further ...string,
) (*appliance, error) {
	dir, err := os.MkdirTemp(g.dir, name+"-")
	if err != nil {
		return nil, err
	}
	config := daemon.Config{
		Program: program,
		Name:    name,
		Dir:     dir,
		Listen:  at.address + ":7945",
		Pools:   append([]string{poolName + "=" + pool}, further...),
		Flags:   []string{"--discover", "off"},
		Wrapper: at.netns.wrapper(),
	}
	process, err := daemon.Start(ctx, config)
	if err != nil {
		return nil, err
	}
	client := control.NewClient(config.Socket(), time.Minute)
	return &appliance{name: name, endpoint: at, pool: pool, config: config, process: process, client: client}, nil
}

func (a *appliance) pid() int { return a.process.PID() }

// kill ends the daemon without a shutdown.
func (a *appliance) kill() {
	_ = a.process.Signal(syscall.SIGKILL) // it may have exited already
}

// stop ends the daemon and removes its files.
func (a *appliance) stop() error {
	a.process.Stop(syscall.SIGTERM)
	return os.RemoveAll(a.config.Dir)
}

// run runs a btrmesh CLI command against the daemon.
func (a *appliance) run(ctx context.Context, args ...string) error {
	_, err := a.output(ctx, args...)
	return err
}

// output is like run, and returns the command's standard output.
func (a *appliance) output(ctx context.Context, args ...string) ([]byte, error) {
	var messages bytes.Buffer
	cmd := exec.CommandContext(ctx, a.config.Program, append([]string{"--socket", a.config.Socket()}, args...)...)
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: btrmesh %s: %w: %s", a.name, strings.Join(args, " "), err, messages.String())
	}
	return out, nil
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
