//go:build root

package upgrade

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/lab"
)

//test:full
func TestUpgrade_GoesBackWithTheCopyOfTheState(t *testing.T) {
	t.Parallel()
	previous := lab.Release{Commit: "e39943f6"}
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.Share("photos")
	a.StartRelease(previous)
	b.StartRelease(previous)
	lab.Pair(a, b)
	a.Must("task", "add", "photos", "--to", b.Name, "--pool", "tank", "--every", "1h")
	a.Must("task", "run", "photos-nas-b", "--wait")
	wantIncrement := func() {
		t.Helper()
		a.Eventually(lab.Patience, "the target is back", func() bool { return a.Pings(b) == nil })
		a.InPool("echo more >> photos/log")
		a.Must("task", "run", "photos-nas-b", "--wait")
		lab.WantEqual(a, b, "photos-nas-b", "photos")
		if run := a.Sends("photos-nas-b")[0]; run.Kind != "incremental" {
			t.Errorf("the run is %+v, want an incremental one", run)
		}
	}
	a.Upgrade()
	wantIncrement()
	a.Must("snapshot", "pin", "photos", "latest", "--note", "since the upgrade")
	a.Kill(syscall.SIGTERM)

	a.Binary = previous.Binary(t)
	refused, err := a.Daemon().Command(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if out, err := refused.CombinedOutput(); err == nil || !strings.Contains(string(out), "a newer release wrote it") {
		t.Fatalf("the release does not refuse the migrated state: %v\n%s", err, out)
	}

	dir := a.Daemon().StateDir()
	a.InPool(fmt.Sprintf("cd %s && mv -T state state.schema-3 && mv members members.schema-3 && mv -T state.bak-2 state", dir))
	a.Start()
	a.Must("state", "check")
	a.InPool(fmt.Sprintf("! ls -d %s/*.damaged-*", dir))
	wantIncrement()
	if listed := a.Must("snapshot", "list", "photos", "--json"); !strings.Contains(listed, "since the upgrade") {
		t.Errorf("the pin is gone:\n%s", listed)
	}
	a.Upgrade()
	wantIncrement()
}
