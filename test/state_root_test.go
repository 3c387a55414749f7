//go:build root

package test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/control"
)

// The stores of both the source and the target are corrupted while their daemons are stopped.
func TestState_RunIsIncrementalAfterCorruption(t *testing.T) {
	a, b, share := twoPaired(t)
	const size = 4 << 20
	fill(t, share, "old", size)
	a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "86400")
	a.must("task", "run", "photos-nas-b", "--wait")
	wantSmallIncrement := func(after string) {
		t.Helper()
		fill(t, share, "new", 1000)
		a.eventually(patience, "both are connected", func() bool {
			_, _, code := a.run("ping", "nas-b", "-c", "1")
			return code == 0
		})
		a.must("task", "run", "photos-nas-b", "--wait")
		// A daemon without history runs the task at its start, and that run may already have sent the change.
		runs := items[control.Run](a, "task", "history", "photos-nas-b", "-n", "2")
		last := runs[0]
		if last.Result == control.ResultUnchanged {
			last = runs[len(runs)-1]
		}
		if last.Kind != "incremental" || last.Result != control.ResultOK || last.StreamBytes > size/2 {
			t.Errorf("after %s the run is %s %s of %d bytes: %s",
				after, last.Kind, last.Result, last.StreamBytes, last.Reason)
		}
		wantEqual(a, b, "photos-nas-b", "photos")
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
		for _, node := range []*appliance{a, b} {
			node.kill(damage.end)
			damage.do(t, filepath.Join(node.dir, "state/state"))
			node.start()
			node.wantRepaired(damage.aside)
			node.must("state", "check")
		}
		wantSmallIncrement(damage.what)
	}

	backup, state := filepath.Join(a.dir, "backup"), filepath.Join(a.dir, "state")
	a.must("state", "backup", "--with-key", backup)
	a.kill(syscall.SIGKILL)
	deleted("")(t, state)
	a.must("state", "restore", backup, "--state", state)
	a.start()
	wantSmallIncrement("a backup was restored")
}

// wantRepaired checks that the daemon reports the repair and has moved the given number of stores aside.
// Status must mention those stores until they are deleted.
func (a *appliance) wantRepaired(aside int) {
	a.t.Helper()
	events := a.must("events")
	if strings.Contains(events, "state.damaged") != (aside > 0) || !strings.Contains(events, "state.repaired") {
		a.t.Errorf("%s: events are\n%s", a.name, events)
	}
	found, err := filepath.Glob(filepath.Join(a.dir, "state/state.damaged-*"))
	if len(found) != aside || err != nil {
		a.t.Fatalf("%s: moved aside: %q, %v", a.name, found, err)
	}
	for _, path := range found {
		if status := a.must("status"); !strings.Contains(status, path) {
			a.t.Errorf("%s: the status does not name %s:\n%s", a.name, path, status)
		}
		if err := os.RemoveAll(path); err != nil {
			a.t.Fatal(err)
		}
	}
	if status := a.must("status"); strings.Contains(status, "damaged") {
		a.t.Errorf("%s: status still reports damage:\n%s", a.name, status)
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
