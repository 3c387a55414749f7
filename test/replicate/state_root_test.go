//go:build root

package replicate

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// The stores of both the source and the target are corrupted while their daemons are stopped.
//
//test:full
func TestState_RunIsIncrementalAfterCorruption(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	const size = 4 << 20
	lab.Fill(t, share, "old", size)
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "86400")
	a.Must("task", "run", "photos-nas-b", "--wait")
	wantSmallIncrement := func(after string) {
		t.Helper()
		lab.Fill(t, share, "new", 1000)
		a.Eventually(lab.Patience, "both are connected", func() bool {
			_, _, code := a.Run("ping", "nas-b", "-c", "1")
			return code == 0
		})
		a.Must("task", "run", "photos-nas-b", "--wait")
		// A daemon without history runs the task at its start, and that run may already have sent the change.
		runs := lab.Items[control.Run](a, "task", "history", "photos-nas-b", "-n", "2")
		last := runs[0]
		if last.Result == control.ResultUnchanged {
			last = runs[len(runs)-1]
		}
		if last.Kind != "incremental" || last.Result != control.ResultOK || last.StreamBytes > size/2 {
			t.Errorf("after %s the run is %s %s of %d bytes: %s",
				after, last.Kind, last.Result, last.StreamBytes, last.Reason)
		}
		lab.WantEqual(a, b, "photos-nas-b", "photos")
	}
	for _, damage := range []struct {
		what  string
		end   syscall.Signal
		do    func(t *testing.T, store string)
		aside int
	}{
		{"a flipped byte in each table", syscall.SIGTERM, flipIn("*.sst"), 1},
		{"a flipped byte in the log", syscall.SIGKILL, flipIn("*.mem"), 1},
		{"the manifest deleted", syscall.SIGTERM, deleted("MANIFEST"), 1},
		{"everything deleted", syscall.SIGTERM, deleted(""), 0},
	} {
		for _, node := range []*lab.Appliance{a, b} {
			node.Kill(damage.end)
			damage.do(t, filepath.Join(node.Dir, "state/state"))
			node.Start()
			wantRepaired(node, damage.aside)
			node.Must("state", "check")
		}
		wantSmallIncrement(damage.what)
	}

	backup, state := filepath.Join(a.Dir, "backup"), filepath.Join(a.Dir, "state")
	a.Must("state", "backup", backup)
	a.Kill(syscall.SIGKILL)
	deleted("")(t, state)
	a.Must("state", "restore", backup, "--state", state)
	a.Start()
	wantSmallIncrement("a backup was restored")
}

// wantRepaired checks that the daemon reports the repair and has moved the given number of stores aside.
// Status must mention those stores until they are deleted.
func wantRepaired(a *lab.Appliance, aside int) {
	a.T.Helper()
	events := a.Must("events")
	if strings.Contains(events, "state.damaged") != (aside > 0) || !strings.Contains(events, "state.repaired") {
		a.T.Errorf("%s: events are\n%s", a.Name, events)
	}
	found, err := filepath.Glob(filepath.Join(a.Dir, "state/state.damaged-*"))
	if len(found) != aside || err != nil {
		a.T.Fatalf("%s: moved aside: %q, %v", a.Name, found, err)
	}
	for _, path := range found {
		if status := a.Must("status", "--verbose"); !strings.Contains(status, path) {
			a.T.Errorf("%s: the status does not name %s:\n%s", a.Name, path, status)
		}
		if err := os.RemoveAll(path); err != nil {
			a.T.Fatal(err)
		}
	}
	if status := a.Must("status", "--verbose"); strings.Contains(status, "damaged") {
		a.T.Errorf("%s: status still reports damage:\n%s", a.Name, status)
	}
}

// flipIn returns a function that flips a bit in the middle of each matching file, ignoring trailing
// zeros.
func flipIn(pattern string) func(*testing.T, string) {
	return func(t *testing.T, store string) {
		t.Helper()
		files, err := filepath.Glob(filepath.Join(store, pattern))
		if len(files) == 0 || err != nil {
			t.Fatalf("no %s: %v", pattern, err)
		}
		for _, file := range files {
			data, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			data[len(strings.TrimRight(string(data), "\x00"))/2] ^= 0x10
			if err := os.WriteFile(file, data, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func deleted(name string) func(*testing.T, string) {
	return func(t *testing.T, store string) {
		t.Helper()
		if err := os.RemoveAll(filepath.Join(store, name)); err != nil {
			t.Fatal(err)
		}
	}
}
