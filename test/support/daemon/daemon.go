// Package daemon builds btrmesh and runs it as a separate process. Every test, drill and benchmark
// that needs a real daemon starts it here.
package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// startTimeout only catches a daemon that hangs.
const startTimeout = 2 * time.Minute

// Config describes a daemon.
type Config struct {
	Program string   // from [Build] or [BuildRelease]
	Name    string   // of the appliance; empty leaves it to the configuration
	Dir     string   // an existing directory for the state, configuration, socket and log
	State   string   // the state directory, as the daemon sees it; empty: one in Dir
	Listen  string   // address and port
	Pools   []string // NAME=PATH; without any, the daemon discovers its pools
	Flags   []string // further flags of the daemon command
	Env     []string // NAME=VALUE, added to the environment
	Wrapper []string // a command, such as nsenter, that replaces itself with the command in its last arguments
}

// Socket returns the path of the local API's socket.
func (c Config) Socket() string { return filepath.Join(c.Dir, "sock") }

// StateDir returns the directory with the key and the database.
func (c Config) StateDir() string { return cmp.Or(c.State, filepath.Join(c.Dir, "state")) }

// ConfigFile returns the path of the configuration. Start creates an empty one if it is missing.
func (c Config) ConfigFile() string { return filepath.Join(c.Dir, "config.toml") }

// LogFile returns the path of the file to which every start appends the daemon's output.
func (c Config) LogFile() string { return filepath.Join(c.Dir, "log") }

// Log returns the daemon's output so far, or the reason why it cannot be read.
func (c Config) Log() string {
	text, err := os.ReadFile(c.LogFile())
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// Args returns the arguments that make the program run this daemon.
func (c Config) Args() []string {
	args := []string{"daemon", "--state", c.StateDir(), "--socket", c.Socket(), "--config", c.ConfigFile(), "--listen", c.Listen}
	if c.Name != "" {
		args = append(args, "--name", c.Name)
	}
	for _, pool := range c.Pools {
		args = append(args, "--pool", pool)
	}
	return append(args, c.Flags...)
}

// Command returns the command that runs the daemon with the privileges of the shipped systemd unit.
// Use it for a daemon that must refuse to start, and otherwise use [Start].
func (c Config) Command(ctx context.Context) (*exec.Cmd, error) {
	root, err := SourceRoot()
	if err != nil {
		return nil, err
	}
	config, err := os.OpenFile(c.ConfigFile(), os.O_RDONLY|os.O_CREATE, 0o640)
	if err != nil {
		return nil, err
	}
	if err := config.Close(); err != nil {
		return nil, err
	}
	line := slices.Concat(c.Wrapper, []string{filepath.Join(root, "test/as-service"), c.Program}, c.Args())
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Env = append(slices.DeleteFunc(os.Environ(), isTestVariable), c.Env...)
	return cmd, nil
}

// isTestVariable reports whether an entry of the environment is meant for the tests. A daemon would warn about it.
func isTestVariable(entry string) bool { return strings.HasPrefix(entry, "BTRMESH_TEST_") }

// Process is a daemon that was started. It is safe for concurrent use.
type Process struct {
	process *os.Process
	exited  chan struct{}
	state   *os.ProcessState // set before exited is closed
}

// Start starts a daemon and waits until it answers. The daemon outlives ctx; the caller must call Stop.
func Start(ctx context.Context, c Config) (*Process, error) {
	cmd, err := c.Command(context.WithoutCancel(ctx))
	if err != nil {
		return nil, err
	}
	log, err := os.OpenFile(c.LogFile(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }() // only the daemon writes to it
	cmd.Stdout = log
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", c.Name, err)
	}
	p := &Process{process: cmd.Process, exited: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // the state has the result
		p.state = cmd.ProcessState
		close(p.exited)
	}()
	if err := p.waitForAnswer(ctx, c.Socket()); err != nil {
		return nil, fmt.Errorf("start %s: %w (%s); its log:\n%s", c.Name, err, p.Stop(syscall.SIGKILL), c.Log())
	}
	return p, nil
}

// waitForAnswer waits for any HTTP response. The socket accepts connections before the daemon has opened its pools.
func (p *Process) waitForAnswer(ctx context.Context, socket string) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	transport := &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", socket)
		},
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/", nil)
	if err != nil {
		return err
	}
	for {
		response, err := transport.RoundTrip(request)
		if err == nil {
			return response.Body.Close()
		}
		select {
		case <-p.exited:
			return errors.New("the daemon exited")
		case <-ctx.Done():
			return fmt.Errorf("the daemon does not answer: %w", err)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// PID returns the process ID.
func (p *Process) PID() int { return p.process.Pid }

// Signal sends a signal to the daemon.
func (p *Process) Signal(sig syscall.Signal) error { return p.process.Signal(sig) }

// Exited returns a channel that is closed when the daemon has exited.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// Stop sends sig, waits for the daemon to exit and returns its exit status. It may be called again.
func (p *Process) Stop(sig syscall.Signal) *os.ProcessState {
	_ = p.Signal(sig) // it may have exited already
	<-p.exited
	return p.state
}
