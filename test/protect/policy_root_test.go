//go:build root

package protect

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

//test:full
func TestPolicy_KeepsTwoCopiesOfATree(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 4)
	a, b, c, d := l.Nodes[0], l.Nodes[1], l.Nodes[2], l.Nodes[3]
	for _, holder := range l.Nodes[1:] {
		holder.Must("pool", "allow", "tank", "nas-a")
		a.Must("appliance", "trust", holder.Name)
	}
	b.Must("appliance", "site", "north")
	c.Must("appliance", "site", "south")
	a.MakeShares(lab.Tree[:2]...)
	a.Must("policy", "add", "everything", "--all", "--copies", "2", "--every", "1h", "--replace-after", "1m")
	a.MakeShares(lab.Tree[2], "music")
	l.WaitForPolicy(a, 4)
	if held := lab.Items[control.Replica](d, "replica", "list"); len(held) > 0 {
		t.Fatalf("the appliance at the source's site got %+v", held)
	}

	b.Kill(syscall.SIGKILL)
	d.Eventually(10*time.Minute, "the lost copies are replaced", func() bool {
		time.Sleep(time.Second)
		return len(lab.Items[control.Replica](d, "replica", "list")) == 4
	})
	l.WaitForPolicy(a, 4)
	d.Must("restore", "photos@nas-a", "--as", "restored")
	d.WantSameTree("restored", a)
}

//test:full
func TestSet_StaysWholeThroughRetentionRestoreAndHandover(t *testing.T) {
	t.Parallel()
	l, a, b := lab.NewTreeLab(t, 2)
	first := b.SnapshotNames("photos@nas-a")[0]
	b.Must("snapshot", "pin", "photos@nas-a", first)
	for i := range 3 {
		a.Stamp(fmt.Sprint(i+2), lab.Tree[2])
		a.RunAll()
	}
	l.WaitFor("all members keep the same snapshots", func() string {
		outer, inner := b.SnapshotNames("photos@nas-a"), b.SnapshotNames("photos/raw/2026@nas-a")
		if len(outer) != 3 || !slices.Equal(outer, inner) {
			return fmt.Sprint(outer, inner)
		}
		return ""
	})
	a.Must("restore", "photos-nas-b", "--as", "local")
	a.WantSameTree("local", a)
	a.Must("restore", "photos-nas-b", "--at", first, "--as", "fetched")
	if got := lab.ReadText(t, a.Pool.Path()+"/fetched/raw/2026/version"); got != lab.Tree[2]+" 1" {
		t.Errorf("the old tree has %q", got)
	}

	a.Stamp("final", lab.Tree[1:]...)
	a.Must("handover", "photos", "--to", "nas-b")
	a.Must("pool", "allow", "tank", "nas-b")
	b.Must("failover", "photos", "--yes")
	b.WantSameTree("photos", a)
	b.Stamp("moved", lab.Tree...)
	b.RunAll()
	a.Must("restore", "photos@nas-b", "--as", "back")
	a.WantSameTree("back", b)
}

func wantOnlyIncrements(a *lab.Appliance) {
	a.T.Helper()
	runs := lab.Items[control.Run](a, "history", "--send", "--limit", "100")
	for _, r := range runs {
		if r.Kind == "full" || r.Result == control.ResultFailed {
			a.T.Errorf("run %d of %s: %s %s %s", r.Number, r.Task, r.Kind, r.Result, r.Reason)
		}
	}
}

//test:full
func TestRecover_RebuildsATree(t *testing.T) {
	t.Parallel()
	l, a, b := lab.NewTreeLab(t, 3)
	c := l.Nodes[2]
	lab.WantShares("safe safe safe", b)
	a.Kill(syscall.SIGTERM)
	b.Must("appliance", "replace", "nas-a", "nas-c", "--yes")
	c.Must("recover")
	c.WantSameTree("photos", a)
	c.RunAll()
	c.Stamp("2", lab.Tree...)
	c.RunAll()
	wantOnlyIncrements(c)
	lab.WantShares("safe safe safe", b, c)
	b.Must("verify", "photos@nas-c", "--deep")
	b.Must("restore", "photos@nas-c", "--as", "again")
	b.WantSameTree("again", c)
}

//test:full
func TestSet_FileCommandsPresentTheWholeTree(t *testing.T) {
	t.Parallel()
	_, a, b := lab.NewTreeLab(t, 2)
	for holder, share := range map[*lab.Appliance]string{a: "photos", b: "photos@nas-a"} {
		if out := holder.Must("file", "ls", share+"/raw"); !strings.Contains(out, "2026") {
			t.Errorf("ls: %s", out)
		}
		if out := holder.Must("file", "find", "version", "--in", share); strings.Count(out, "version") != len(lab.Tree) {
			t.Errorf("find: %s", out)
		}
		to := holder.Pool.Path() + "/copy"
		holder.Must("restore", share, "--to", to)
		lab.MustRun(t, "diff", "-r", to, a.Pool.Path()+"/photos")
	}

	b.Kill(syscall.SIGTERM)
	disk := t.TempDir()
	lab.MustRun(t, "mount", "-o", "bind,ro", b.Pool.Path(), disk)
	defer lab.MustRun(t, "umount", disk)
	if got := lab.Items[control.Replica](b, "replica", "list", "--from-disk", disk); len(got) != len(lab.Tree) {
		t.Errorf("replicas on the disk: %+v", got)
	}
	name := lab.Items[control.Snapshot](b, "snapshot", "list", "photos@nas-a", "--from-disk", disk)[0].Name
	restore := []string{"restore", "photos@nas-a", "--at", name, "--from-disk", disk, "--as", a.Pool.Path() + "/rescued"}
	b.Must(restore...)
	a.WantSameTree("rescued", a)
	b.Refuses(problem.ExitConflict, "exists", restore...)
}

//test:full
func TestSet_RestoreFromDiskNamesSubvolumeWithoutReplica(t *testing.T) {
	t.Parallel()
	_, a, b := lab.NewTreeLab(t, 2)
	a.Kill(syscall.SIGTERM)
	b.Kill(syscall.SIGTERM)
	disk := b.Pool.Path()
	lab.MustRun(t, "mv", disk+"/.btrmesh/replicas/nas-a/photos%2Fraw%2F2026", disk+"/lost")
	restore := []string{"restore", "photos@nas-a", "--from-disk", disk, "--as", disk + "/rescued"}
	b.Refuses(problem.ExitFailure, "missing: raw/2026", restore...)
	out := b.Must(append(restore, "--allow-missing", "--json")...)
	if !strings.Contains(out, "raw/2026 is left empty") || strings.Contains(out, "raw is left") {
		t.Errorf("restore: %s", out)
	}
}
