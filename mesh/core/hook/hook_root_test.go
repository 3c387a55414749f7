//go:build root

package hook_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/hook"
	"btrmesh/test/support/btrfstest"
)

// write creates a shell script in the hook directory.
func write(t *testing.T, dir, name, script string, mode os.FileMode) {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := errors.Join(os.WriteFile(path, []byte("#!/bin/sh\n"+script+"\n"), 0o600), os.Chmod(path, mode)); err != nil {
		t.Fatal(err)
	}
}

func hooks(t *testing.T) (hook.Set, string) {
	t.Helper()
	if os.Getuid() != 0 {
		t.Fatal("hooks must be owned by root: run this test as root")
	}
	return hook.Set{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler)}, filepath.Join(t.TempDir(), "out")
}

func TestRun_OrderAndEnvironment(t *testing.T) {
	s, out := hooks(t)
	write(t, s.Dir, "before-snapshot.sh", `echo "second" >>`+out, 0o755)
	write(t, s.Dir, "before-snapshot-b", `echo "b $BTRMESH_HOOK $BTRMESH_SHARE" >>`+out, 0o755)
	write(t, s.Dir, "before-snapshot", `echo "first" >>`+out, 0o755)
	write(t, s.Dir, "before-snapshot~", `echo "as it was before an edit" >>`+out, 0o755)
	write(t, s.Dir, "after-snapshot", `echo "after" >>`+out, 0o755)
	if err := s.Run(t.Context(), hook.BeforeSnapshot, map[string]string{"share": "photos; reboot"}); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(out); err != nil || string(text) != "first\nb before-snapshot photos; reboot\nsecond\n" {
		t.Errorf("hooks wrote %q, %v", text, err)
	}
}

func TestIdle_ListsMisnamedHooks(t *testing.T) {
	s, _ := hooks(t)
	for name, mode := range map[string]os.FileMode{
		"after-success.py": 0o755, "pre-snapshot": 0o755, "snapshot-before": 0o700, "README": 0o644,
	} {
		write(t, s.Dir, name, "", mode)
	}
	if idle := s.Idle(); !slices.Equal(idle, []string{"pre-snapshot", "snapshot-before"}) {
		t.Errorf("idle: %q", idle)
	}
}

func TestRun_BeforeCheckRunsNoProgramOfAnEarlierRelease(t *testing.T) {
	s, out := hooks(t)
	for _, name := range []string{"before-check", "before-check-db", "before-check.sh", "before-checkpoint", "before-snapshot"} {
		write(t, s.Dir, name, "echo "+name+" >>"+out, 0o755)
	}
	if err := s.Run(t.Context(), hook.BeforeCheck, nil); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(out); err != nil || string(text) != "before-check\nbefore-check-db\nbefore-check.sh\n" {
		t.Errorf("hooks wrote %q, %v", text, err)
	}
	if idle := s.Idle(); !slices.Equal(idle, []string{"before-checkpoint"}) {
		t.Errorf("idle: %q", idle)
	}
}

func TestRun_HintRepeatsTheFailure(t *testing.T) {
	s, _ := hooks(t)
	write(t, s.Dir, "before-check", `[ "$BTRMESH_SHARE" = "Jo's; dumps" ] || exit 0; exit 7`, 0o755)
	failed, ok := errors.AsType[*hook.Error](s.Run(t.Context(), hook.BeforeCheck, map[string]string{"share": "Jo's; dumps"}))
	if !ok {
		t.Fatal("the hook did not fail")
	}
	pasted := exec.Command("sh", "-c", strings.TrimPrefix(failed.Cure.String(), "sudo "))
	if err := pasted.Run(); pasted.ProcessState.ExitCode() != 7 {
		t.Errorf("%s: %v", failed.Cure, err)
	}
}

func TestRun_ReportsFailure(t *testing.T) {
	s, out := hooks(t)
	write(t, s.Dir, "before-snapshot-a", `echo "no"; echo "the database is gone" >&2; exit 3`, 0o755)
	write(t, s.Dir, "before-snapshot-b", `touch `+out, 0o755)
	failed, ok := errors.AsType[*hook.Error](s.Run(t.Context(), hook.BeforeSnapshot, nil))
	if !ok || failed.Said != "the database is gone" || failed.Cure.String() != "sudo "+failed.Hook ||
		!strings.Contains(failed.Error(), "before-snapshot-a: exit status 3") {
		t.Errorf("error %+v", failed)
	}
	if _, err := os.Stat(out); err == nil {
		t.Error("the next hook ran despite the failure")
	}
	if err := os.Chmod(failed.Hook, 0o644); err != nil {
		t.Fatal(err)
	}
	failed, ok = errors.AsType[*hook.Error](s.Run(t.Context(), hook.BeforeSnapshot, nil))
	if !ok || failed.Cure.String() != "sudo chmod +x "+failed.Hook {
		t.Errorf("error %+v", failed)
	}
}

func TestRun_RejectsInsecurePermissions(t *testing.T) {
	for name, makeInsecure := range map[string]func(s hook.Set, path string) error{
		"the program":    func(_ hook.Set, path string) error { return os.Chmod(path, 0o775) },
		"the directory":  func(s hook.Set, _ string) error { return os.Chmod(s.Dir, 0o777) },
		"non-root owner": func(_ hook.Set, path string) error { return os.Chown(path, 1000, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			s, out := hooks(t)
			write(t, s.Dir, "after-success", "touch "+out, 0o755)
			if err := makeInsecure(s, filepath.Join(s.Dir, "after-success")); err != nil {
				t.Fatal(err)
			}
			if err := s.Run(t.Context(), hook.AfterSuccess, nil); err == nil ||
				!strings.Contains(err.Error(), "users other than root can modify") {
				t.Errorf("error %v", err)
			}
			if _, err := os.Stat(out); err == nil {
				t.Error("the insecure hook ran")
			}
		})
	}
}

func TestRun_NoHooks(t *testing.T) {
	for _, dir := range []string{"", filepath.Join(t.TempDir(), "missing")} {
		if err := (hook.Set{Dir: dir}).Run(t.Context(), hook.AfterFailure, nil); err != nil {
			t.Error(err)
		}
	}
}

func TestRun_ReturnsWhenHookCannotBeKilled(t *testing.T) {
	if !btrfstest.WithoutCapability(t, "kill") {
		return
	}
	s, fifo := hooks(t)
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	// The hook writes to the FIFO as another user until the test closes the other end.
	write(t, s.Dir, "before-snapshot", "exec setpriv --reuid 65534 yes >"+fifo, 0o755)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- s.Run(ctx, hook.BeforeSnapshot, nil) }()
	output, err := os.Open(fifo)
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close() //nolint:errcheck // opened for reading
	if _, err := output.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}

	cancel()
	if err := <-result; !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "CAP_KILL") {
		t.Errorf("Run() = %v, want a cancellation that names CAP_KILL", err)
	}
}
