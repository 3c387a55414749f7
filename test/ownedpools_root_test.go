//go:build root

package test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

func TestQuotas_InconsistencyIsReportedWithFix(t *testing.T) {
	a, _, share := twoPaired(t)
	pool := a.pool.Path()
	mustRun(t, "btrfs", "quota", "enable", pool)
	mustRun(t, "btrfs", "quota", "rescan", "-w", pool)
	for _, group := range []string{"1/1", "1/2"} {
		mustRun(t, "btrfs", "qgroup", "create", group, pool)
		mustRun(t, "btrfs", "qgroup", "assign", "0/256", group, pool)
	}
	mustRun(t, "btrfs", "qgroup", "limit", "1G", share)
	wantText := func(want bool, text string, args ...string) {
		t.Helper()
		if stdout, stderr, _ := a.run(args...); strings.Contains(stdout+stderr, text) != want {
			t.Errorf("%v mentions %q = %v:\n%s%s", args, text, !want, stdout, stderr)
		}
	}
	wantText(true, "btrfs qgroup remove 0/256", "task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.must("task", "run", "photos-nas-b", "--wait")
	wantText(true, "btrfs quota rescan -w", "status")
	wantText(true, "btrfs quota rescan -w", "doctor", "--only", "pools")

	for _, group := range []string{"1/1", "1/2"} {
		mustRun(t, "btrfs", "qgroup", "remove", "0/256", group, pool)
		mustRun(t, "btrfs", "quota", "rescan", "-w", pool)
	}
	fill(t, share, "file", 4096)
	a.must("task", "run", "photos-nas-b", "--wait")
	wantText(false, "inconsistent", "status")
}

func TestPool_KeepsWorkingBesideItsClone(t *testing.T) {
	a, b, _ := twoPaired(t)
	task, share := a.replicates("music", b)
	b.kill(syscall.SIGTERM)
	b.shelf = btrfstest.MountClone(t, b.pool) // configured before the original
	b.start()

	fill(t, share, "file", 4096)
	a.eventually(patience, "nas-b answers", func() bool { return a.pings(b) == nil })
	a.must("task", "run", task, "--wait")
	wantEqual(a, b, task, "music")
	if usb := items[control.Pool](b, "pool", "list")[1]; !strings.Contains(usb.Problem, "clone of pool tank") {
		t.Errorf("the clone is listed as %+v", usb)
	}
}

func TestTaskAdd_RefusesNameTooLongForReplica(t *testing.T) {
	a, _, _ := twoPaired(t)
	for _, name := range []string{strings.Repeat("directory/", 30) + "x", strings.Repeat("d/", 70) + "x"} {
		path := filepath.Join(a.pool.Path(), name)
		mustRun(t, "mkdir", "-p", filepath.Dir(path))
		mustRun(t, "btrfs", "subvolume", "create", path)
		a.refuses(2, "too long for a replica", "task", "add", name, "--to", "nas-b", "--pool", "tank", "--every", "3600")
	}
}

func TestRun_ReadingMakesNoSnapshot(t *testing.T) {
	a, b, _ := twoPaired(t)
	mustRun(t, "mount", "-o", "remount,strictatime", a.pool.Path())
	task, share := a.replicates("music", b)
	fill(t, share, "file", 4096)
	a.must("task", "run", task, "--wait")
	before := b.newest("nas-a", "music")
	mustRun(t, "cp", "-r", share, t.TempDir())
	a.must("task", "run", task, "--wait")
	if after := b.newest("nas-a", "music"); after != before {
		t.Errorf("reading the share created %s", after)
	}
}

func TestRun_NamesUnreadableFile(t *testing.T) {
	a, b, _ := twoPaired(t)
	task, share := a.replicates("music", b)
	marker := []byte("about to rot ")
	if err := os.WriteFile(share+"/song", bytes.Repeat(marker, 1000), 0o600); err != nil {
		t.Fatal(err)
	}
	btrfstest.Corrupt(t, a.pool, marker)
	a.refuses(control.ExitTransfer, `the file "song" in music cannot be read`, "task", "run", task, "--wait")
}

func TestVerify_CompressionPropertyOnPoolWithoutChecksums(t *testing.T) {
	a, b, _ := twoPaired(t)
	mustRun(t, "mount", "-o", "remount,nodatasum", b.pool.Path())
	task, share := a.replicates("music", b)
	mustRun(t, "touch", share+"/song")
	for _, name := range []string{"btrfs.compression", "trusted.a", "user.a"} {
		if err := syscall.Setxattr(share+"/song", name, []byte("zstd"), 0); err != nil {
			t.Fatal(err)
		}
	}
	a.must("task", "run", task, "--wait")
	b.must("replica", "verify", "music@nas-a", "--deep")
}
