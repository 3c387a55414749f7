//go:build root

package test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// tree is a share with two levels of nested subvolumes.
var tree = []string{"photos", "photos/raw", "photos/raw/2026"}

// stamp writes a version into a file of each share.
func (a *appliance) stamp(version string, shares ...string) {
	a.t.Helper()
	for _, share := range shares {
		if err := os.WriteFile(filepath.Join(a.pool.Path(), share, "version"), []byte(share+" "+version), 0o640); err != nil {
			a.t.Fatal(err)
		}
	}
}

func (a *appliance) makeShares(names ...string) {
	a.t.Helper()
	for _, name := range names {
		mustRun(a.t, "btrfs", "-q", "subvolume", "create", filepath.Join(a.pool.Path(), name))
	}
	a.stamp("1", names...)
}

// wantSameTree compares a share of a with the share photos of original, including nested subvolumes.
func (a *appliance) wantSameTree(share string, original *appliance) {
	a.t.Helper()
	mustRun(a.t, "diff", "-r", filepath.Join(a.pool.Path(), share), filepath.Join(original.pool.Path(), "photos"))
	mustRun(a.t, "btrfs", "-q", "subvolume", "show", filepath.Join(a.pool.Path(), share, "raw/2026"))
}

// runAll runs every enabled task until none has anything left to send.
func (a *appliance) runAll() {
	a.t.Helper()
	for range 2 { // the run of one member of a set gives the others a snapshot
		for _, t := range items[control.Task](a, "task", "list", "--enabled") {
			a.must("task", "run", t.Name, "--wait")
		}
	}
}

func (l *lab) waitForPolicy(a *appliance, shares int) {
	l.t.Helper()
	l.waitFor("every share has its copies", func() string {
		p := items[control.Policy](a, "policy", "list")[0]
		if len(p.Selected) != shares || p.Selected[0].Copies != p.Copies {
			time.Sleep(time.Second)
			return fmt.Sprint(p.Selected)
		}
		return ""
	})
}

func TestPolicy_KeepsTwoCopiesOfATree(t *testing.T) {
	t.Parallel()
	l := newMesh(t, 4)
	a, b, c, d := l.nodes[0], l.nodes[1], l.nodes[2], l.nodes[3]
	for _, holder := range l.nodes[1:] {
		holder.must("pool", "allow", "tank", "nas-a")
	}
	b.must("appliance", "site", "north")
	c.must("appliance", "site", "south")
	a.makeShares(tree[:2]...)
	a.must("policy", "add", "everything", "--all", "--copies", "2", "--every", "1h", "--replace-after", "1m")
	a.makeShares(tree[2], "music")
	l.waitForPolicy(a, 4)
	if held := items[control.Replica](d, "replica", "list"); len(held) > 0 {
		t.Fatalf("the appliance at the source's site got %+v", held)
	}

	b.kill(syscall.SIGKILL)
	d.eventually(10*time.Minute, "the lost copies are replaced", func() bool {
		time.Sleep(time.Second)
		return len(items[control.Replica](d, "replica", "list")) == 4
	})
	l.waitForPolicy(a, 4)
	d.must("replica", "restore", "photos@nas-a", "--as", "restored")
	d.wantSameTree("restored", a)
}

// newTreeLab replicates the tree from nas-a to nas-b.
func newTreeLab(t *testing.T, appliances int) (l *lab, a, b *appliance) {
	t.Helper()
	l = newMesh(t, appliances)
	a, b = l.nodes[0], l.nodes[1]
	a.makeShares(tree...)
	a.must("task", "add", "photos", "--recursive", "--to", "nas-b", "--every", "1h", "--keep-target", "2")
	a.runAll()
	return l, a, b
}

func (a *appliance) snapshotNames(replica string) (names []string) {
	for _, s := range items[control.Snapshot](a, "snapshot", "list", replica) {
		names = append(names, s.Name)
	}
	return names
}

func TestSet_StaysWholeThroughRetentionRestoreAndHandover(t *testing.T) {
	t.Parallel()
	l, a, b := newTreeLab(t, 2)
	first := b.snapshotNames("photos@nas-a")[0]
	b.must("snapshot", "pin", "photos@nas-a", first)
	for i := range 3 {
		a.stamp(fmt.Sprint(i+2), tree[2])
		a.runAll()
	}
	l.waitFor("all members keep the same snapshots", func() string {
		outer, inner := b.snapshotNames("photos@nas-a"), b.snapshotNames("photos/raw/2026@nas-a")
		if len(outer) != 3 || !slices.Equal(outer, inner) {
			return fmt.Sprint(outer, inner)
		}
		return ""
	})
	a.must("task", "restore", "photos-nas-b", "--as", "local")
	a.wantSameTree("local", a)
	a.must("task", "restore", "photos-nas-b", "--snapshot", first, "--as", "fetched")
	if got := readText(t, a.pool.Path()+"/fetched/raw/2026/version"); got != tree[2]+" 1" {
		t.Errorf("the old tree has %q", got)
	}

	a.stamp("final", tree[1:]...)
	a.must("task", "handover", "photos-nas-b")
	a.must("pool", "allow", "tank", "nas-b")
	b.must("replica", "promote", "photos@nas-a", "--reverse-every", "1h", "--yes")
	b.wantSameTree("photos", a)
	b.stamp("moved", tree...)
	b.runAll()
	a.must("replica", "restore", "photos@nas-b", "--as", "back")
	a.wantSameTree("back", b)
}

func (a *appliance) wantOnlyIncrements() {
	a.t.Helper()
	runs := items[control.Run](a, "history", "--send", "--limit", "100")
	for _, r := range runs {
		if r.Kind == "full" || r.Result == control.ResultFailed {
			a.t.Errorf("run %d of %s: %s %s %s", r.Number, r.Task, r.Kind, r.Result, r.Reason)
		}
	}
}

func TestRecover_RebuildsATree(t *testing.T) {
	t.Parallel()
	l, a, b := newTreeLab(t, 3)
	c := l.nodes[2]
	wantShares("safe safe safe", b)
	a.kill(syscall.SIGTERM)
	b.must("appliance", "replace", "nas-a", "nas-c", "--yes")
	c.must("recover")
	c.wantSameTree("photos", a)
	c.runAll()
	c.stamp("2", tree...)
	c.runAll()
	c.wantOnlyIncrements()
	wantShares("safe safe safe", b, c)
	b.must("replica", "verify", "photos@nas-c", "--deep")
	b.must("replica", "restore", "photos@nas-c", "--as", "again")
	b.wantSameTree("again", c)
}

func TestSet_FileCommandsPresentTheWholeTree(t *testing.T) {
	t.Parallel()
	_, a, b := newTreeLab(t, 2)
	for holder, share := range map[*appliance]string{a: "photos", b: "photos@nas-a"} {
		if out := holder.must("file", "ls", share+"/raw"); !strings.Contains(out, "2026") {
			t.Errorf("ls: %s", out)
		}
		if out := holder.must("file", "find", share, "version"); strings.Count(out, "version") != len(tree) {
			t.Errorf("find: %s", out)
		}
		to := holder.pool.Path() + "/copy"
		holder.must("file", "restore", share, "--to", to)
		mustRun(t, "diff", "-r", to, a.pool.Path()+"/photos")
	}

	b.kill(syscall.SIGTERM)
	disk := t.TempDir()
	mustRun(t, "mount", "-o", "bind,ro", b.pool.Path(), disk)
	defer mustRun(t, "umount", disk)
	if got := items[control.Replica](b, "replica", "list", "--from-disk", disk); len(got) != len(tree) {
		t.Errorf("replicas on the disk: %+v", got)
	}
	name := items[control.ReplicaSnapshot](b, "replica", "snapshots", "photos@nas-a", "--from-disk", disk)[0].Name
	restore := []string{"replica", "restore", "photos@nas-a", "--snapshot", name, "--from-disk", disk, "--as", a.pool.Path() + "/rescued"}
	b.must(restore...)
	a.wantSameTree("rescued", a)
	b.refuses(control.ExitConflict, "exists", restore...)
}

func TestSet_RestoreFromDiskNamesSubvolumeWithoutReplica(t *testing.T) {
	t.Parallel()
	_, a, b := newTreeLab(t, 2)
	a.kill(syscall.SIGTERM)
	b.kill(syscall.SIGTERM)
	disk := b.pool.Path()
	mustRun(t, "mv", disk+"/.btrmesh/replicas/nas-a/photos%2Fraw%2F2026", disk+"/lost")
	restore := []string{"replica", "restore", "photos@nas-a", "--from-disk", disk, "--as", disk + "/rescued"}
	b.refuses(control.ExitFailure, "missing: raw/2026", restore...)
	out := b.must(append(restore, "--allow-missing", "--json")...)
	if !strings.Contains(out, "raw/2026 is left empty") || strings.Contains(out, "raw is left") {
		t.Errorf("restore: %s", out)
	}
}
