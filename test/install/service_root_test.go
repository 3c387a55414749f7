//go:build root

package install

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/test/support/lab"
)

// The test process has more capabilities than the daemon, so the daemon needs CAP_SYS_PTRACE
// to see its open files.
//
//test:full
func TestService_HandoverWaitsForWriter(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 2)
	a, b := l.Nodes[0], l.Nodes[1]
	task, share := a.Replicates("photos", b)
	file, err := os.Create(filepath.Join(share, "journal"))
	if err != nil {
		t.Fatal(err)
	}
	handover := exec.CommandContext(t.Context(), lab.Program(t), "--socket", a.Socket(), "handover", "photos", "--to", b.Name)
	if err := handover.Start(); err != nil {
		t.Fatal(err)
	}
	a.Eventually(lab.Patience, "the handover reports the writer", func() bool {
		return strings.Contains(a.Must("task", "history", task, "--json"), problem.CodeShareInUse)
	})
	_, err = file.WriteString("last write")
	if err := errors.Join(err, file.Close()); err != nil {
		t.Fatal(err)
	}
	if err := handover.Wait(); err != nil {
		t.Fatalf("handover: %v", err)
	}
	if got := lab.ReadText(t, filepath.Join(b.Newest("nas-a", "photos"), "journal")); got != "last write" {
		t.Errorf("replica contains %q, want the last write", got)
	}
}

func TestService_CancelKillsHookOfAnotherUser(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 2)
	a, b := l.Nodes[0], l.Nodes[1]
	task, share := a.Replicates("photos", b)
	pidFile := filepath.Join(a.Dir, "pid")
	a.Hook("before-snapshot", "#!/bin/sh\nexec setpriv --reuid 65534 sh -c 'echo $$; exec sleep 180' >"+pidFile+"\n")
	lab.Fill(t, share, "new", 1<<20)
	a.Begin(task)
	var pid string
	a.Eventually(lab.Patience, "the hook runs as another user", func() bool {
		text, err := os.ReadFile(pidFile)
		pid = strings.TrimSpace(string(text))
		return err == nil && pid != ""
	})

	a.Must("task", "cancel", task)
	a.Eventually(lab.Patience, "the hook is killed", func() bool {
		_, err := os.Stat(filepath.Join("/proc", pid))
		return errors.Is(err, fs.ErrNotExist)
	})
}

func TestService_ListensBelowPort1024(t *testing.T) {
	t.Parallel()
	a := lab.New(t, "nas-a").Nodes[0]
	a.Start()
	if out := a.Must("web", "listen", "127.0.0.1:443"); !strings.Contains(out, "127.0.0.1:443") {
		t.Errorf("web listen prints %q", out)
	}

	// A unit from an earlier release lacks the capability.
	n := newService(t)
	n.Listen = "127.0.0.1:444"
	n.Wrapper = append(a.Daemon().Wrapper, "setpriv", "--bounding-set", "-net_bind_service")
	if code, out := n.runToEnd(t); code == 0 || !strings.Contains(out, "CapabilityBoundingSet=CAP_NET_BIND_SERVICE") {
		t.Errorf("without the capability, the daemon prints %q and exits with %d", out, code)
	}
}
