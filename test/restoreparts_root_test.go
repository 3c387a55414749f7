//go:build root

package test

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// Incus makes such a tree when it snapshots a container that has subvolumes of its own.
func TestRestore_PlacesPartsInsideAReadOnlySnapshot(t *testing.T) {
	t.Parallel()
	l := newMesh(t, 3)
	a, b, c := l.nodes[0], l.nodes[1], l.nodes[2]
	a.inPool(`btrfs subvolume create photos; cd photos; btrfs subvolume create c
		mkdir -p c/var/lib c/opt; btrfs subvolume create c/var/lib/m
		echo outer >f; echo live >c/var/lib/m/f
		btrfs subvolume snapshot c snap0; rmdir snap0/var/lib/m; btrfs subvolume snapshot c/var/lib/m snap0/var/lib/m
		btrfs subvolume create snap0/opt/cache; echo kept >snap0/var/lib/m/f; btrfs property set snap0 ro true`)
	a.must("policy", "add", "e", "--all", "--exclude", "photos/snap0/opt/cache", "--to", "nas-b", "--every", "1h", "--yes")
	a.must("sync")
	restores := func(on *appliance, share string, args ...string) {
		t.Helper()
		if _, stderr, code := on.run(args...); code != 0 {
			t.Errorf("%v exits with %d: %s", args, code, stderr)
			return
		}
		on.inPool(`cd ` + share + `; test "$(cat f c/var/lib/m/f snap0/var/lib/m/f | xargs)" = "outer live kept"; test ! -e snap0/opt`)
	}
	b.must("replica", "restore", "photos@nas-a", "--test")
	restores(a, "local", "task", "restore", "photos", "--as", "local")
	restores(a, "local", "task", "restore", "photos/c", "--as", "local/c")
	restores(b, "copy", "replica", "restore", "photos@nas-a", "--as", "copy")
	restores(b, "copy", "replica", "restore", "photos/c@nas-a", "--as", "copy/c")
	restores(a, "files", "file", "restore", "photos", "--to", a.pool.Path()+"/files")
	a.inPool(`rm -rf files/snap0`)
	restores(a, "files", "restore", "photos", "--to", a.pool.Path()+"/files")
	restores(b, "disk", "replica", "restore", "photos@nas-a", "--from-disk", b.pool.Path(), "--as", b.pool.Path()+"/disk")
	a.kill(syscall.SIGTERM)
	b.must("appliance", "replace", "nas-a", "nas-c", "--yes")
	restores(c, "photos", "recover", "--no-bwlimit")
	c.must("sync")
	restores(b, "photos", "replica", "promote", "photos@nas-c", "--yes")
}

func TestRestore_FromDiskWarnsOfMassChangeAndPartWithoutTask(t *testing.T) {
	t.Parallel()
	f := newFileLab(t, poolSize)
	good := f.commit(`btrfs subvolume create cache; for i in {1..40}; do echo good >$i; done`)
	attacked := f.commit(`for i in {1..40}; do echo encrypted >$i; done`)
	f.b.awaitWarning("guard.mass_change")
	disk := f.b.pool.Path()
	for snapshot, content := range map[string]string{good: "good", attacked: "encrypted", "latest": "encrypted"} {
		out := f.b.must("replica", "restore", "photos@nas-a", "--from-disk", disk, "--snapshot", snapshot, "--as", disk+"/"+snapshot, "--json")
		f.b.inPool(`cd ` + snapshot + `; test -d cache; test $(cat 1) = ` + content)
		if strings.Contains(out, "many files") != (snapshot != good) || !strings.Contains(out, "cache is left empty") {
			t.Errorf("restore of %s: %s", snapshot, out)
		}
	}
}

func TestTaskRun_DoesNotWaitForTheWindowOfAPart(t *testing.T) {
	t.Parallel()
	f := newFileLab(t, poolSize)
	f.commit(`btrfs subvolume create logs`)
	opens := time.Now().Add(6 * time.Hour)
	window := opens.Format("15:04-") + opens.Add(time.Hour).Format("15:04")
	f.a.must("task", "add", "photos/logs", "--to", "nas-b", "--every", "1h", "--window", window)
	f.commit(`echo new >page`)
	mustRun(t, "grep", "-q", "new", filepath.Join(f.b.newest("nas-a", "photos"), "page"))
}

func TestRepair_OnARelayLeavesTheSourceHealthy(t *testing.T) {
	t.Parallel()
	l := newMesh(t, 3)
	a, b, c := l.nodes[0], l.nodes[1], l.nodes[2]
	a.inPool(`btrfs subvolume create photos; seq 99999 >photos/f1`)
	a.must("task", "add", "photos", "--to", "nas-b", "--every", "1h")
	a.runAll()
	c.must("pool", "allow", "tank", "nas-b")
	b.must("task", "add", "photos@nas-a", "--to", "nas-c", "--every", "1h")
	b.runAll()
	btrfstest.CorruptAt(t, b.pool, filepath.Join(b.newest("nas-a", "photos"), "f1"), 8192)

	verify := []string{"replica", "verify", "photos@nas-a@nas-b", "--deep"}
	_, stderr, code := c.run(verify...)
	if code == 0 || !strings.Contains(stderr, "on nas-b: sudo btrmesh replica repair photos@nas-a") {
		t.Errorf("the verification exits with %d: %s", code, stderr)
	}
	status, err := control.Call(t.Context(), a.client, control.RouteStatus, control.StatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if p := status.Value.Protection[0]; p.State == "source_damaged" || p.CurrentCopies != 1 {
		t.Errorf("while the relay is damaged: %+v", p)
	}
	b.must("replica", "repair", "photos@nas-a")
	b.runAll()
	c.must(verify...)
	a.must("status", "--check")

	a.inPool(`echo more >>photos/f1`)
	a.runAll()
	b.runAll()
	c.must(verify...)
	c.must("replica", "restore", "photos@nas-a@nas-b", "--as", "copy")
	mustRun(t, "cmp", a.pool.Path()+"/photos/f1", c.pool.Path()+"/copy/f1")
}

func TestUpgrade_RestoresNamedSnapshotWithSeparatelyCopiedPart(t *testing.T) {
	t.Parallel()
	l := newLab(t, "nas-a", "nas-b")
	a, b := l.nodes[0], l.nodes[1]
	for _, old := range releases {
		if old.commit == "eca60df" {
			a.startRelease(old)
		}
	}
	b.start()
	pair(a, b)
	a.inPool(`btrfs subvolume create vm; btrfs subvolume create vm/disk; echo 1 >vm/f; echo 1 >vm/disk/f`)
	for _, share := range []string{"vm", "vm/disk"} {
		time.Sleep(time.Second) // snapshots of the same second count as taken together
		a.must("task", "add", share, "--to", "nas-b", "--every", "1h", "--keep-target", "9")
		a.runAll()
	}
	for _, share := range []string{"vm", "vm/disk"} {
		time.Sleep(time.Second)
		a.inPool(`echo 2 >` + share + `/f`)
		a.runAll()
	}
	snapshots := items[control.ReplicaSnapshot](b, "replica", "snapshots", "vm@nas-a")
	for i, want := range []struct{ warning, files string }{{"disk is from snapshot", "2 1"}, {"disk is left empty", "1"}} {
		name := snapshots[i].Name
		if out := b.must("replica", "restore", "vm@nas-a", "--snapshot", name, "--as", name, "--json"); !strings.Contains(out, want.warning) {
			t.Errorf("the answer lacks %q: %s", want.warning, out)
		}
		b.inPool(`cd ` + name + `; test "$(cat f disk/* | xargs)" = "` + want.files + `"`)
	}
}
