// Package hook runs the operator's programs before a share is tested for changes, around a snapshot, and after a run.
package hook

import (
	"bytes"
	"cmp"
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
	"unicode"
	"unicode/utf8"

	"btrmesh/internal/hint"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/seq"
)

// Moment is the point at which a hook runs. It is the prefix of the hook's file name.
type Moment string

// The points at which hooks run. A failing BeforeCheck or BeforeSnapshot hook prevents the snapshot.
// AfterSnapshot hooks run whether or not the snapshot succeeded.
const (
	BeforeCheck    Moment = "before-check"
	BeforeSnapshot Moment = "before-snapshot"
	AfterSnapshot  Moment = "after-snapshot"
	AfterSuccess   Moment = "after-success"
	AfterFailure   Moment = "after-failure"
)

var moments = []Moment{BeforeCheck, BeforeSnapshot, AfterSnapshot, AfterSuccess, AfterFailure}

// selects reports whether a file name is that of a hook for m. BeforeCheck must be a whole word, so that a
// helper such as before-checkpoint does not run.
func (m Moment) selects(name string) bool {
	rest, hasPrefix := strings.CutPrefix(name, string(m))
	next, _ := utf8.DecodeRuneInString(rest)
	return hasPrefix && (m != BeforeCheck || !unicode.IsLetter(next))
}

// DefaultTimeout is how long one hook may take unless Set.Timeout says otherwise.
const DefaultTimeout = time.Minute

// Error describes a failed hook.
type Error struct {
	Hook string // path of the hook
	Err  error
	Said string    // last line of its output
	Cure hint.Hint // suggested command to diagnose or fix the failure
}

func (e *Error) Error() string { return fmt.Sprintf("hook %s: %v", e.Hook, e.Err) }

func (e *Error) Unwrap() error { return e.Err }

// Set is a directory of hook programs. Only root may have write access to them.
type Set struct {
	Dir     string // need not exist; empty disables hooks
	Log     *slog.Logger
	Timeout time.Duration // for each hook; zero means DefaultTimeout
}

// Run runs the hooks for at in name order. It stops at the first failure and returns an *Error.
// Each entry of facts becomes an environment variable: "share" becomes BTRMESH_SHARE.
func (s Set) Run(ctx context.Context, at Moment, facts map[string]string) error {
	names, err := s.list(at)
	if err != nil {
		return err
	}
	environment := []string{
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "BTRMESH_HOOK=" + string(at),
	}
	for name, value := range facts {
		environment = append(environment, "BTRMESH_"+strings.ToUpper(name)+"="+strings.ReplaceAll(value, "\x00", ""))
	}
	slices.Sort(environment)
	for _, name := range names {
		begun := time.Now()
		if err := s.run(ctx, filepath.Join(s.Dir, name), environment); err != nil {
			return err
		}
		s.Log.Debug("hook has run", "hook", name, "took", time.Since(begun))
	}
	return nil
}

// Has reports whether Run would run a hook, or fail to look for one.
func (s Set) Has(at Moment) bool {
	names, err := s.list(at)
	return err != nil || len(names) > 0
}

// list returns the names of the hooks for at, sorted.
func (s Set) list(at Moment) (names []string, _ error) {
	if s.Dir == "" {
		return nil, nil
	}
	found, err := os.ReadDir(s.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, &Error{Hook: s.Dir, Err: err}
	}
	for _, f := range found {
		if isEditorBackup := strings.HasSuffix(f.Name(), "~"); at.selects(f.Name()) && !isEditorBackup {
			names = append(names, f.Name())
		}
	}
	return names, nil
}

// Idle lists the executables that never run because their names match no Moment.
func (s Set) Idle() (names []string) {
	found, _ := os.ReadDir(s.Dir) // Run reports this error
	for _, f := range found {
		info, err := os.Stat(filepath.Join(s.Dir, f.Name()))
		isProgram := err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
		if isProgram && !slices.ContainsFunc(moments, func(at Moment) bool { return at.selects(f.Name()) }) {
			names = append(names, f.Name())
		}
	}
	return names
}

func (s Set) run(ctx context.Context, path string, environment []string) error {
	for _, own := range []string{s.Dir, path} {
		if err := checkRootOnly(own); err != nil {
			return &Error{Hook: path, Err: err, Cure: hint.Shell("sudo chown root %s && sudo chmod go-w %[1]s", own)}
		}
	}
	limit := cmp.Or(s.Timeout, DefaultTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("timed out after %v (see hooks.timeout in the configuration)", limit))
	defer cancel()
	output, err := execute(ctx, path, environment)
	if err == nil {
		return nil
	}
	if errors.Is(err, errNotKilled) {
		return &Error{Hook: path, Err: err, Cure: hint.Doctor.With("--only", "privileges")}
	}
	if os.Getenv("INVOCATION_ID") != "" && suggestsSandbox(err, output) {
		err = fmt.Errorf("%w (the service's sandbox may be the cause; see reference/hooks.md in the manual)", err)
	}
	if container.IsInside() && errors.Is(err, fs.ErrNotExist) { // the hook exists, so its interpreter is missing
		return &Error{Hook: path, Err: errNoShell}
	}
	fix := commandFor(path, environment)
	if errors.Is(err, fs.ErrPermission) {
		fix = hint.Shell("sudo chmod +x", path)
	}
	return &Error{Hook: path, Err: err, Said: lastLine(string(output)), Cure: fix}
}

// commandFor returns the command that runs a hook by hand. Most hooks do nothing unless they are told their share.
func commandFor(path string, environment []string) hint.Hint {
	if !slices.ContainsFunc(environment, func(v string) bool { return strings.HasPrefix(v, "BTRMESH_SHARE=") }) {
		return hint.Shell("sudo", path)
	}
	variables := seq.Filter(environment, func(v string) bool { return strings.HasPrefix(v, "BTRMESH_") })
	return hint.Shell("sudo env", variables...).For(path)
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
