//go:build root

package failover

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// The source dies, and its replica is promoted and modified. The source then returns with unsent changes
// of its own. Failback must send only the difference and preserve those changes.
//
//test:full
func TestFailover_FailsBackIncrementally(t *testing.T) {
	a, b, old := lab.TwoPaired(t)
	lab.Mutate(t, old, 1, 500)
	lab.Fill(t, old, "big", 64<<20)
	a.Must("pool", "allow", "tank", "nas-b")
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.Must("task", "run", "photos-nas-b", "--wait")
	lab.Fill(t, old, "never sent", 1<<20)
	a.Kill(syscall.SIGKILL)

	b.Must("failover", "photos", "--yes")
	live := filepath.Join(b.Pool.Path(), "photos")
	lab.WantSame(t, b.Newest("nas-a", "photos"), live)
	const changed = 16 << 20
	lab.Fill(t, live, "new", changed)

	a.Start()
	if out, _, code := a.Run("task", "run", "photos-nas-b", "--wait"); code == problem.ExitOK {
		t.Errorf("the old share was copied after the failover: %s", out)
	}
	b.Must("task", "run", "photos-nas-a", "--wait")
	runs := lab.Items[control.Run](b, "task", "history", "photos-nas-a")
	failback := slices.MaxFunc(runs, func(x, y control.Run) int { return cmp.Compare(x.DataBytes, y.DataBytes) })
	t.Logf("failback sent %d bytes for %d changed bytes", failback.DataBytes, changed)
	if failback.Kind != "incremental" || failback.StreamBytes > changed*11/10 || failback.DataBytes > changed*11/10 {
		t.Errorf("failback run = %+v, want a small incremental run", failback)
	}
	lab.WantEqual(b, a, "photos-nas-a", "photos")

	if _, err := os.Stat(filepath.Join(old, "never sent")); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(old, "new")); err == nil {
		t.Error("the old share was changed")
	}
	found := lab.JSONOf[control.Conflicts](t, a.Must("task", "conflicts", "photos-nas-b", "--json"))
	if found.Count != 1 || found.Files[0].Path != "never sent" {
		t.Errorf("the conflicts are %+v", found)
	}
	for round := range uint64(3) {
		lab.Mutate(t, live, 10+round, 200)
		b.Must("task", "run", "photos-nas-a", "--wait")
		lab.WantEqual(b, a, "photos-nas-a", "photos")
	}
}

//test:full
func TestReplica_CascadesToThirdAppliance(t *testing.T) {
	l := lab.NewMesh(t, 3)
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	task, share := a.Replicates("photos", b)
	lab.Mutate(t, share, 1, 300)
	a.Must("task", "run", task, "--wait")
	b.Must("task", "add", "photos@nas-a", "--to", "nas-c", "--pool", "tank", "--every", "3600")
	for round := range uint64(3) {
		b.Must("task", "run", "photos-nas-a-nas-c", "--wait")
		lab.WantSame(t, a.Sent(task), c.Newest("nas-b", "photos@nas-a"))
		lab.Mutate(t, share, 10+round, 200)
		a.Must("task", "run", task, "--wait")
	}
	lab.MustRun(t, "btrfs", "quota", "enable", c.Pool.Path())
	lab.MustRun(t, "btrfs", "quota", "rescan", "-w", c.Pool.Path())
	snapshots := lab.Items[control.Snapshot](c, "snapshot", "list", "photos@nas-a@nas-b")
	if size := snapshots[0].Copies[0].ReferencedBytes; len(snapshots) != 3 || size == nil || *size < 10_000 {
		t.Errorf("the snapshots are %+v", snapshots)
	}
	path := strings.TrimSpace(c.Must("replica", "path", "photos@nas-a@nas-b"))
	if path != c.Newest("nas-b", "photos@nas-a") {
		t.Errorf("replica path = %s, want the newest snapshot", path)
	}
	replicas := lab.Items[control.Replica](a, "replica", "list", "--on", "nas-c")
	if len(replicas) != 1 || replicas[0].Name != "photos@nas-a@nas-b" {
		t.Errorf("nas-c has %+v", replicas)
	}
	runs := b.Sends("photos-nas-a-nas-c")
	if first := runs[len(runs)-1]; first.Kind != "full" || len(runs) != 3 || runs[0].Kind != "incremental" {
		t.Errorf("the runs are %+v", runs)
	}
}

// The source loses both the share and its last sent snapshot.
func TestTaskRestore_NextRunIsIncremental(t *testing.T) {
	l := lab.NewMesh(t, 2)
	a, b := l.Nodes[0], l.Nodes[1]
	task, share := a.Replicates("photos", b)
	lab.Mutate(t, share, 1, 300)
	a.Must("task", "run", task, "--wait")
	lab.MustRun(t, "btrfs", "subvolume", "delete", share, a.Sent(task))
	a.Must("restore", task, "--as", "photos")
	lab.WantSame(t, b.Newest("nas-a", "photos"), share)
	lab.Mutate(t, share, 2, 20)
	a.Must("task", "run", task, "--wait")
	lab.WantSame(t, share, b.Newest("nas-a", "photos"))
	if runs := a.Sends(task); runs[0].Kind != "incremental" {
		t.Errorf("the runs are %+v", runs)
	}
}

//test:full
func TestFailover_TasksWaitForTheirGrant(t *testing.T) {
	t.Parallel()
	_, a, b := lab.NewTreeLab(t, 2)
	a.Must("handover", "photos", "--to", "nas-b")
	failover := []string{"failover", "photos@nas-a", "--yes"}
	b.Must(failover...)
	a.Must("pool", "allow", "tank", "nas-b")
	b.Refuses(problem.ExitConflict, "already promoted", append(failover, "--as", "other")...)
	b.Must(failover...)

	b.Stamp("moved", lab.Tree...)
	b.RunAll()
	a.Must("restore", "photos@nas-b", "--as", "back")
	a.WantSameTree("back", b)
}
