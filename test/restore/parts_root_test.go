//go:build root

package restore

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

// Incus makes such a tree when it snapshots a container that has subvolumes of its own.
//
//test:full
func TestRestore_PlacesPartsInsideAReadOnlySnapshot(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 3)
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	a.InPool(`btrfs subvolume create photos; cd photos; btrfs subvolume create c
		mkdir -p c/var/lib c/opt; btrfs subvolume create c/var/lib/m
		echo outer >f; echo live >c/var/lib/m/f
		btrfs subvolume snapshot c snap0; rmdir snap0/var/lib/m; btrfs subvolume snapshot c/var/lib/m snap0/var/lib/m
		btrfs subvolume create snap0/opt/cache; echo kept >snap0/var/lib/m/f; btrfs property set snap0 ro true`)
	a.Must("policy", "add", "e", "--all", "--exclude", "photos/snap0/opt/cache", "--to", "nas-b", "--every", "1h", "--yes")
	a.Must("sync")
	restores := func(on *lab.Appliance, share string, args ...string) {
		t.Helper()
		if _, stderr, code := on.Run(args...); code != 0 {
			t.Errorf("%v exits with %d: %s", args, code, stderr)
			return
		}
		on.InPool(`cd ` + share + `; test "$(cat f c/var/lib/m/f snap0/var/lib/m/f | xargs)" = "outer live kept"; test ! -e snap0/opt`)
	}
	b.Must("restore", "photos@nas-a", "--test")
	restores(a, "local", "restore", "photos", "--as", "local")
	restores(b, "copy", "restore", "photos@nas-a", "--as", "copy")
	restores(a, "files", "restore", "photos", "--to", a.Pool.Path()+"/files")
	a.InPool(`rm -rf files/snap0`)
	restores(a, "files", "restore", "photos", "--to", a.Pool.Path()+"/files")
	restores(b, "disk", "restore", "photos@nas-a", "--from-disk", b.Pool.Path(), "--as", b.Pool.Path()+"/disk")
	a.Kill(syscall.SIGTERM)
	b.Must("appliance", "replace", "nas-a", "nas-c", "--yes")
	restores(c, "photos", "recover", "--no-bwlimit")
	c.Must("sync")
	restores(b, "photos", "failover", "photos@nas-c", "--yes")
}

//test:full
func TestRestore_FromDiskWarnsOfMassChangeAndPartWithoutTask(t *testing.T) {
	t.Parallel()
	f := lab.NewFileLab(t, lab.PoolSize)
	good := f.Commit(`btrfs subvolume create cache; for i in {1..40}; do echo good >$i; done`)
	attacked := f.Commit(`for i in {1..40}; do echo encrypted >$i; done`)
	f.B.AwaitWarning("guard.mass_change")
	disk := f.B.Pool.Path()
	for snapshot, content := range map[string]string{good: "good", attacked: "encrypted", "latest": "encrypted"} {
		out := f.B.Must("restore", "photos@nas-a", "--from-disk", disk, "--at", snapshot, "--as", disk+"/"+snapshot, "--json")
		f.B.InPool(`cd ` + snapshot + `; test -d cache; test $(cat 1) = ` + content)
		if strings.Contains(out, "many files") != (snapshot != good) || !strings.Contains(out, "cache is left empty") {
			t.Errorf("restore of %s: %s", snapshot, out)
		}
	}
}

//test:full
func TestTaskRun_DoesNotWaitForTheWindowOfAPart(t *testing.T) {
	t.Parallel()
	f := lab.NewFileLab(t, lab.PoolSize)
	f.Commit(`btrfs subvolume create logs`)
	opens := time.Now().Add(6 * time.Hour)
	window := opens.Format("15:04-") + opens.Add(time.Hour).Format("15:04")
	f.A.Must("task", "add", "photos/logs", "--to", "nas-b", "--every", "1h", "--window", window)
	f.Commit(`echo new >page`)
	lab.MustRun(t, "grep", "-q", "new", filepath.Join(f.B.Newest("nas-a", "photos"), "page"))
}

//test:full
func TestRepair_OnARelayLeavesTheSourceHealthy(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 3)
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	a.InPool(`btrfs subvolume create photos; seq 99999 >photos/f1`)
	a.Must("task", "add", "photos", "--to", "nas-b", "--every", "1h")
	a.RunAll()
	c.Must("pool", "allow", "tank", "nas-b")
	b.Must("task", "add", "photos@nas-a", "--to", "nas-c", "--every", "1h")
	b.RunAll()
	btrfstest.CorruptAt(t, b.Pool, filepath.Join(b.Newest("nas-a", "photos"), "f1"), 8192)

	verify := []string{"verify", "photos@nas-a@nas-b", "--deep"}
	_, stderr, code := c.Run(verify...)
	if code == 0 || !strings.Contains(stderr, "on nas-b: sudo btrmesh replica repair photos@nas-a") {
		t.Errorf("the verification exits with %d: %s", code, stderr)
	}
	status, err := control.Call(t.Context(), a.Client, control.RouteStatus, control.StatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if p := status.Value.Protection[0]; p.State == "source_damaged" || p.CurrentCopies != 1 {
		t.Errorf("while the relay is damaged: %+v", p)
	}
	b.Must("replica", "repair", "photos@nas-a")
	b.RunAll()
	c.Must(verify...)
	a.Must("status", "--check")

	a.InPool(`echo more >>photos/f1`)
	a.RunAll()
	b.RunAll()
	c.Must(verify...)
	c.Must("restore", "photos@nas-a@nas-b", "--as", "copy")
	lab.MustRun(t, "cmp", a.Pool.Path()+"/photos/f1", c.Pool.Path()+"/copy/f1")
}

//test:full
func TestUpgrade_RestoresNamedSnapshotWithSeparatelyCopiedPart(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.StartRelease(lab.ReleaseEca60df)
	b.StartRelease(lab.ReleaseEca60df)
	lab.Pair(a, b)
	a.InPool(`btrfs subvolume create vm; btrfs subvolume create vm/disk; echo 1 >vm/f; echo 1 >vm/disk/f`)
	for _, share := range []string{"vm", "vm/disk"} {
		time.Sleep(time.Second) // snapshots of the same second count as taken together
		a.Must("task", "add", share, "--to", "nas-b", "--every", "1h", "--keep-target", "9")
		a.RunAll()
	}
	for _, share := range []string{"vm", "vm/disk"} {
		time.Sleep(time.Second)
		a.InPool(`echo 2 >` + share + `/f`)
		a.RunAll()
	}
	lab.UpgradeTogether(a, b)
	l.WaitUntilOnline()
	snapshots := lab.Items[control.Snapshot](b, "snapshot", "list", "vm@nas-a")
	for i, want := range []struct{ warning, files string }{{"disk is from snapshot", "2 1"}, {"disk is left empty", "1"}} {
		name := snapshots[i].Name
		if out := b.Must("restore", "vm@nas-a", "--at", name, "--as", name, "--json"); !strings.Contains(out, want.warning) {
			t.Errorf("the answer lacks %q: %s", want.warning, out)
		}
		b.InPool(`cd ` + name + `; test "$(cat f disk/* | xargs)" = "` + want.files + `"`)
	}
}

//test:full
func TestRestore_FromDiskOfARelayedShareRebuildsItsParts(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 3)
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	a.InPool(`btrfs subvolume create vm; mkdir -m 750 vm/empty vm/disks; btrfs subvolume create vm/disks/one
		echo outer >vm/f; echo inner >vm/disks/one/f`)
	a.Must("policy", "add", "all", "--all", "--to", "nas-b", "--every", "1h", "--yes")
	a.Must("sync")
	for _, replica := range []string{"vm@nas-a", "vm/disks/one@nas-a"} {
		b.Must("task", "add", replica, "--to", "nas-c", "--every", "1h")
	}
	b.Must("sync")
	c.Must("restore", "vm@nas-a@nas-b", "--from-disk", c.Pool.Path(), "--as", c.Pool.Path()+"/copy")
	c.InPool(`cd copy; test "$(cat f disks/one/f | xargs)" = "outer inner"; btrfs subvolume show disks/one; test $(stat -c %a empty) = 750`)
}
