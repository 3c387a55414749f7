// Package hook runs the programs that the owner of an appliance wants to run before and
// after a snapshot of a share, and after a run.
package hook

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Moment is when a hook runs: the name of the program begins with it.
type Moment string

// The moments. What runs before a snapshot can keep it from being taken. What runs after it
// does so whatever came of it.
const (
	BeforeSnapshot Moment = "before-snapshot"
	AfterSnapshot  Moment = "after-snapshot"
	AfterSuccess   Moment = "after-success"
	AfterFailure   Moment = "after-failure"
)

var moments = []Moment{BeforeSnapshot, AfterSnapshot, AfterSuccess, AfterFailure}

// timeLimit is how long one hook may take.
const timeLimit = time.Minute

// Error is why a hook did not do what it is for.
type Error struct {
	Hook string // its path
	Err  error
	Said string // the end of what it printed
	Cure string // the command that helps
}

func (e *Error) Error() string { return fmt.Sprintf("hook %s: %v", e.Hook, e.Err) }

func (e *Error) Unwrap() error { return e.Err }

// Set is the hooks of an appliance: programs in a directory that only root can change.
type Set struct {
	Dir string // may be missing; empty: there are no hooks
	Log *slog.Logger
}

// Run runs the hooks of a moment, one after the other by their names, until one fails with an
// *Error. facts become variables of their environment: "share" is BTRMESH_SHARE.
func (s Set) Run(ctx context.Context, at Moment, facts map[string]string) error {
	if s.Dir == "" {
		return nil
	}
	found, err := os.ReadDir(s.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return &Error{Hook: s.Dir, Err: err}
	}
	environment := []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "BTRMESH_HOOK=" + string(at)}
	for name, value := range facts {
		environment = append(environment, "BTRMESH_"+strings.ToUpper(name)+"="+strings.ReplaceAll(value, "\x00", ""))
	}
	slices.Sort(environment)
	for _, f := range found {
		if !strings.HasPrefix(f.Name(), string(at)) || strings.HasSuffix(f.Name(), "~") { // what an editor left
			continue
		}
		begun := time.Now()
		if err := s.run(ctx, filepath.Join(s.Dir, f.Name()), environment); err != nil {
			return err
		}
		s.Log.Debug("hook has run", "hook", f.Name(), "took", time.Since(begun))
	}
	return nil
}

// Idle names the programs in the directory that no moment runs.
func (s Set) Idle() (names []string) {
	found, _ := os.ReadDir(s.Dir) // Run says why it cannot be read
	for _, f := range found {
		info, err := os.Stat(filepath.Join(s.Dir, f.Name()))
		isProgram := err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
		if isProgram && !slices.ContainsFunc(moments, func(at Moment) bool { return strings.HasPrefix(f.Name(), string(at)) }) {
			names = append(names, f.Name())
		}
	}
	return names
}

func (s Set) run(ctx context.Context, path string, environment []string) error {
	for _, own := range []string{s.Dir, path} {
		if err := onlyRootChanges(own); err != nil {
			return &Error{Hook: path, Err: err, Cure: "sudo chown root " + own + " && sudo chmod go-w " + own}
		}
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeLimit, fmt.Errorf("it was ended after %v", timeLimit))
	defer cancel()
	output, err := execute(ctx, path, environment)
	if err == nil {
		return nil
	}
	if errors.Is(err, errNotKilled) {
		return &Error{Hook: path, Err: err, Cure: "sudo btrmesh doctor --only privileges"}
	}
	cure := "sudo " + path
	if errors.Is(err, fs.ErrPermission) {
		cure = "sudo chmod +x " + path
	}
	return &Error{Hook: path, Err: err, Said: lastLine(string(output)), Cure: cure}
}

var errNotKilled = errors.New("the hook is still running, because killing it requires CAP_KILL")

// execute runs a program and returns its combined output. When ctx ends, it kills the program's
// process group. If that is not permitted, it returns errNotKilled instead of blocking the run,
// and a goroutine stays behind to reap the program.
func execute(ctx context.Context, path string, environment []string) ([]byte, error) {
	var output bytes.Buffer
	cmd := exec.CommandContext(ctx, path)
	cmd.Env, cmd.Dir = environment, "/"
	cmd.Stdout, cmd.Stderr = &output, &output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.WaitDelay = time.Second
	denied := make(chan struct{})
	cmd.Cancel = func() error {
		// Signalling a group succeeds if it reaches any member, so check the leader separately.
		err := syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		if errors.Is(cmd.Process.Kill(), syscall.EPERM) {
			close(denied)
		}
		return err
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Run() }()
	select {
	case <-denied:
		return nil, fmt.Errorf("%w; %w", context.Cause(ctx), errNotKilled)
	case err := <-exited:
		if err != nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		return output.Bytes(), err
	}
}

// onlyRootChanges refuses what somebody else could have written: the hook runs as root.
func onlyRootChanges(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if of, ok := info.Sys().(*syscall.Stat_t); !ok || of.Uid != 0 || info.Mode()&0o022 != 0 {
		return fmt.Errorf("others than root can change %s", path)
	}
	return nil
}

// mostSaid bounds what is told of the output of a hook.
const mostSaid = 200

func lastLine(said string) string {
	lines := strings.Split(strings.TrimSpace(said), "\n")
	last := lines[len(lines)-1]
	return strings.ToValidUTF8(last[:min(len(last), mostSaid)], "")
}
