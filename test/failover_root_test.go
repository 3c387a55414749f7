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

// The source dies, and its replica is promoted and modified. The source then returns with unsent changes
// of its own. Failback must send only the difference and preserve those changes.
func TestFailover_FailsBackIncrementally(t *testing.T) {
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
	output := b.must("replica", "reverse", "photos@nas-a", "--every", "3600")
	if !strings.Contains(output, "is on both sides") || !strings.Contains(output, "first run incremental, ~16.0 MiB") {
		t.Errorf("replica reverse printed %s, want an incremental plan", output)
	}
	b.eventually(patience, "the failback run succeeds", func() bool {
		runs := items[control.Run](b, "task", "history", "photos-nas-a")
		return len(runs) > 0 && runs[0].Result == control.ResultOK
	})
	failback := items[control.Run](b, "task", "history", "photos-nas-a")[0]
	t.Logf("failback sent %d bytes for %d changed bytes", failback.DataBytes, changed)
	if failback.Kind != "incremental" || failback.StreamBytes > changed*11/10 || failback.DataBytes > changed*11/10 {
		t.Errorf("failback run = %+v, want a small incremental run", failback)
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

func TestReplica_CascadesToThirdAppliance(t *testing.T) {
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
	path := strings.TrimSpace(c.must("replica", "path", "photos@nas-a@nas-b"))
	if path != c.newest("nas-b", "photos@nas-a") {
		t.Errorf("replica path = %s, want the newest snapshot", path)
	}
	replicas := items[control.Replica](a, "replica", "list", "--on", "nas-c")
	if len(replicas) != 1 || replicas[0].Name != "photos@nas-a@nas-b" {
		t.Errorf("nas-c has %+v", replicas)
	}
	runs := b.sends("photos-nas-a-nas-c")
	if first := runs[len(runs)-1]; first.Kind != "full" || len(runs) != 3 || runs[0].Kind != "incremental" {
		t.Errorf("the runs are %+v", runs)
	}
}

// The source loses both the share and its last sent snapshot.
func TestTaskRestore_NextRunIsIncremental(t *testing.T) {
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

func TestPromote_RepeatedCommandAddsTheReverseTasks(t *testing.T) {
	t.Parallel()
	_, a, b := newTreeLab(t, 2)
	a.must("task", "handover", "photos-nas-b")
	promote := []string{"replica", "promote", "photos@nas-a", "--reverse-every", "1h", "--yes"}
	if out, _, code := b.run(promote...); code == 0 || !strings.Contains(out, "photos is live") {
		t.Fatalf("without a grant, the command exits with %d and prints %q; want it to fail after the promotion", code, out)
	}
	a.must("pool", "allow", "tank", "nas-b")
	b.refuses(control.ExitConflict, "already promoted", append(promote, "--as", "other")...)
	b.must(promote...)

	b.stamp("moved", tree...)
	b.runAll()
	a.must("replica", "restore", "photos@nas-b", "--as", "back")
	a.wantSameTree("back", b)
}
