//go:build root

package test

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/mesh/control"
)

// The test process has more capabilities than the daemon, so the daemon needs CAP_SYS_PTRACE
// to see its open files.
func TestService_HandoverWaitsForWriter(t *testing.T) {
	t.Parallel()
	l := newMesh(t, 2)
	a, b := l.nodes[0], l.nodes[1]
	task, share := a.replicates("photos", b)
	file, err := os.Create(filepath.Join(share, "journal"))
	if err != nil {
		t.Fatal(err)
	}
	handover := exec.CommandContext(t.Context(), program, "--socket", a.socket(), "task", "handover", task)
	if err := handover.Start(); err != nil {
		t.Fatal(err)
	}
	a.eventually(patience, "the handover reports the writer", func() bool {
		return strings.Contains(a.must("task", "history", task, "--json"), control.CodeShareInUse)
	})
	_, err = file.WriteString("last write")
	if err := errors.Join(err, file.Close()); err != nil {
		t.Fatal(err)
	}
	if err := handover.Wait(); err != nil {
		t.Fatalf("handover: %v", err)
	}
	if got := readText(t, filepath.Join(b.newest("nas-a", "photos"), "journal")); got != "last write" {
		t.Errorf("replica contains %q, want the last write", got)
	}
}

func TestService_CancelKillsHookOfAnotherUser(t *testing.T) {
	t.Parallel()
	l := newMesh(t, 2)
	a, b := l.nodes[0], l.nodes[1]
	task, share := a.replicates("photos", b)
	pidFile := filepath.Join(a.dir, "pid")
	a.hook("before-snapshot", "#!/bin/sh\nexec setpriv --reuid 65534 sh -c 'echo $$; exec sleep 180' >"+pidFile+"\n")
	fill(t, share, "new", 1<<20)
	a.begin(task)
	var pid string
	a.eventually(patience, "the hook runs as another user", func() bool {
		text, err := os.ReadFile(pidFile)
		pid = strings.TrimSpace(string(text))
		return err == nil && pid != ""
	})

	a.must("task", "cancel", task)
	a.eventually(patience, "the hook is killed", func() bool {
		_, err := os.Stat(filepath.Join("/proc", pid))
		return errors.Is(err, fs.ErrNotExist)
	})
}
