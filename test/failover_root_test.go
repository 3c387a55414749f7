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

// TestAFailoverAndTheWayHome is the drill: the source dies, its replica is promoted and
// written to, the source comes back with changes of its own, and gets the difference.
func TestAFailoverAndTheWayHome(t *testing.T) {
	a, b, old := twoPaired(t)
	mutate(t, old, 1, 500)
	fill(t, old, "big", 64<<20)
	a.must("pool", "allow", "tank", "nas-b")
	a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.must("task", "run", "photos-nas-b", "--wait")
	fill(t, old, "never sent", 1<<20)
	a.kill(syscall.SIGKILL)

	b.must("replica", "promote", "photos@nas-a", "--yes")
	live := filepath.Join(b.pool.Path(), "photos")
	wantSame(t, b.newest("nas-a", "photos"), live)
	const changed = 16 << 20
	fill(t, live, "new", changed)

	a.start()
	a.refuses(control.ExitTransfer, "photos@nas-a was promoted on nas-b", "task", "run", "photos-nas-b", "--wait")
	said := b.must("replica", "reverse", "photos@nas-a", "--every", "3600")
	if !strings.Contains(said, "is on both sides") || !strings.Contains(said, "first run incremental, ~16.0 MiB") {
		t.Errorf("the way home is %s", said)
	}
	b.eventually(patience, "the share is home", func() bool {
		runs := items[control.Run](b, "task", "history", "photos-nas-a")
		return len(runs) > 0 && runs[0].Result == control.ResultOK
	})
	home := items[control.Run](b, "task", "history", "photos-nas-a")[0]
	t.Logf("%d bytes went home for %d that changed", home.DataBytes, changed)
	if home.Kind != "incremental" || home.StreamBytes > changed*11/10 || home.DataBytes > changed*11/10 {
		t.Errorf("the way home is %+v", home)
	}
	wantEqual(b, a, "photos-nas-a", "photos")

	if _, err := os.Stat(filepath.Join(old, "never sent")); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(old, "new")); err == nil {
		t.Error("the old share was changed")
	}
	found := jsonOf[control.Conflicts](t, a.must("task", "conflicts", "photos-nas-b", "--json"))
	if found.Count != 1 || found.Files[0].Path != "never sent" {
		t.Errorf("the conflicts are %+v", found)
	}
	for round := range uint64(3) {
		mutate(t, live, 10+round, 200)
		b.must("task", "run", "photos-nas-a", "--wait")
		wantEqual(b, a, "photos-nas-a", "photos")
	}
}

func TestAReplicaIsSentOn(t *testing.T) {
	l := newMesh(t, 3)
	a, b, c := l.nodes[0], l.nodes[1], l.nodes[2]
	task, share := a.replicates("photos", b)
	mutate(t, share, 1, 300)
	a.must("task", "run", task, "--wait")
	b.must("task", "add", "photos@nas-a", "--to", "nas-c", "--pool", "tank", "--every", "3600")
	for round := range uint64(3) {
		b.must("task", "run", "photos-nas-a-nas-c", "--wait")
		wantSame(t, a.sent(task), c.newest("nas-b", "photos@nas-a"))
		mutate(t, share, 10+round, 200)
		a.must("task", "run", task, "--wait")
	}
	mustRun(t, "btrfs", "quota", "enable", c.pool.Path())
	mustRun(t, "btrfs", "quota", "rescan", "-w", c.pool.Path())
	snapshots := items[control.ReplicaSnapshot](c, "replica", "snapshots", "photos@nas-a@nas-b")
	if size := snapshots[0].ReferencedBytes; len(snapshots) != 3 || size == nil || *size < 10_000 {
		t.Errorf("the snapshots are %+v", snapshots)
	}
	if path := strings.TrimSpace(c.must("replica", "path", "photos@nas-a@nas-b")); path != c.newest("nas-b", "photos@nas-a") {
		t.Errorf("the newest one is at %s", path)
	}
	if here := items[control.Replica](a, "replica", "list", "--on", "nas-c"); len(here) != 1 || here[0].Name != "photos@nas-a@nas-b" {
		t.Errorf("nas-c has %+v", here)
	}
	runs := b.sends("photos-nas-a-nas-c")
	if first := runs[len(runs)-1]; first.Kind != "full" || len(runs) != 3 || runs[0].Kind != "incremental" {
		t.Errorf("the runs are %+v", runs)
	}
}

// TestARestoredShareIsBuiltUpon has a share, and all that was sent of it, deleted at its source.
func TestARestoredShareIsBuiltUpon(t *testing.T) {
	l := newMesh(t, 2)
	a, b := l.nodes[0], l.nodes[1]
	task, share := a.replicates("photos", b)
	mutate(t, share, 1, 300)
	a.must("task", "run", task, "--wait")
	mustRun(t, "btrfs", "subvolume", "delete", share, a.sent(task))
	a.must("task", "restore", task, "--as", "photos")
	wantSame(t, b.newest("nas-a", "photos"), share)
	mutate(t, share, 2, 20)
	a.must("task", "run", task, "--wait")
	wantSame(t, share, b.newest("nas-a", "photos"))
	if runs := a.sends(task); runs[0].Kind != "incremental" {
		t.Errorf("the runs are %+v", runs)
	}
}
