// Package hook runs the operator's programs before and after a snapshot, and after a run.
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

	"btrmesh/internal/machine/container"
)

// Moment is the point at which a hook runs. It is the prefix of the hook's file name.
type Moment string

// The points at which hooks run. A failing BeforeSnapshot hook prevents the snapshot.
// AfterSnapshot hooks run whether or not the snapshot succeeded.
const (
	BeforeSnapshot Moment = "before-snapshot"
	AfterSnapshot  Moment = "after-snapshot"
	AfterSuccess   Moment = "after-success"
	AfterFailure   Moment = "after-failure"
)

var moments = []Moment{BeforeSnapshot, AfterSnapshot, AfterSuccess, AfterFailure}

// timeLimit is how long one hook may take.
const timeLimit = time.Minute

// Error describes a failed hook.
type Error struct {
	Hook string // path of the hook
	Err  error
	Said string // last line of its output
	Cure string // suggested command to diagnose or fix the failure
}

func (e *Error) Error() string { return fmt.Sprintf("hook %s: %v", e.Hook, e.Err) }

func (e *Error) Unwrap() error { return e.Err }

// Set is a directory of hook programs. Only root may have write access to them.
type Set struct {
	Dir string // need not exist; empty disables hooks
	Log *slog.Logger
}

// Run runs the hooks for at in name order. It stops at the first failure and returns an *Error.
// Each entry of facts becomes an environment variable: "share" becomes BTRMESH_SHARE.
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
	environment := []string{
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "BTRMESH_HOOK=" + string(at),
	}
	for name, value := range facts {
		environment = append(environment, "BTRMESH_"+strings.ToUpper(name)+"="+strings.ReplaceAll(value, "\x00", ""))
	}
	slices.Sort(environment)
	for _, f := range found {
		if !strings.HasPrefix(f.Name(), string(at)) || strings.HasSuffix(f.Name(), "~") { // ~ marks an editor backup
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

// Idle lists the executables that never run because their names match no Moment.
func (s Set) Idle() (names []string) {
	found, _ := os.ReadDir(s.Dir) // Run reports this error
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
		if err := checkRootOnly(own); err != nil {
			return &Error{Hook: path, Err: err, Cure: "sudo chown root " + own + " && sudo chmod go-w " + own}
		}
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeLimit, fmt.Errorf("timed out after %v", timeLimit))
	defer cancel()
	output, err := execute(ctx, path, environment)
	if err == nil {
		return nil
	}
	if errors.Is(err, errNotKilled) {
		return &Error{Hook: path, Err: err, Cure: "sudo btrmesh doctor --only privileges"}
	}
	if os.Getenv("INVOCATION_ID") != "" && suggestsSandbox(err, output) {
		err = fmt.Errorf("%w (the service's sandbox may be the cause; see reference/hooks.md in the manual)", err)
	}
	if container.IsInside() && errors.Is(err, fs.ErrNotExist) { // the hook exists, so its interpreter is missing
		return &Error{Hook: path, Err: errNoShell}
	}
	hint := "sudo " + path
	if errors.Is(err, fs.ErrPermission) {
		hint = "sudo chmod +x " + path
	}
	return &Error{Hook: path, Err: err, Said: lastLine(string(output)), Cure: hint}
}

var errNoShell = errors.New("the container has no shell or libraries, so a hook must be a statically linked program")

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

// checkRootOnly returns an error if a user other than root can modify path. Hooks run as root.
func checkRootOnly(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if of, ok := info.Sys().(*syscall.Stat_t); !ok || of.Uid != 0 || info.Mode()&0o022 != 0 {
		return fmt.Errorf("users other than root can modify %s", path)
	}
	return nil
}

// maxOutputBytes limits the hook output quoted in an Error.
const maxOutputBytes = 200

func lastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	last := lines[len(lines)-1]
	return strings.ToValidUTF8(last[:min(len(last), maxOutputBytes)], "")
}
