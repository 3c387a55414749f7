//go:build root

package test

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

func TestRetention_KeepsMountedSnapshotsAndPrintedPaths(t *testing.T) {
	a, b, _ := twoPaired(t)
	a.stamp("mounted", "photos")
	a.must("task", "add", "photos", "--to", "nas-b", "--every", "1h", "--keep-target", "1")
	a.runAll()
	view := t.TempDir()
	pid := strconv.Itoa(b.cmd.Process.Pid)
	mounted := strings.TrimSpace(b.must("replica", "path", "photos@nas-a", "--for", "off"))
	mustRun(t, "nsenter", "--mount", "--target", pid, "mount", "--bind", mounted, view)
	defer mustRun(t, "nsenter", "--mount", "--target", pid, "umount", view)
	a.stamp("printed", "photos")
	a.runAll()
	printed := strings.TrimSpace(b.must("replica", "path", "photos@nas-a"))
	for _, version := range []string{"pruned", "newest"} {
		a.stamp(version, "photos")
		a.runAll()
	}
	b.eventually(time.Minute, "one snapshot is pruned", func() bool { return len(b.snapshotNames("photos@nas-a")) == 3 })
	if got := readText(t, mounted+"/version") + ", " + readText(t, printed+"/version"); got != "photos mounted, photos printed" {
		t.Error(got)
	}
}

func TestTaskAdd_DryRunLeavesThePoolAlone(t *testing.T) {
	a, _, share := twoPaired(t)
	if err := os.WriteFile(share+"/big", make([]byte, 3<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, command := range [][]string{{"task", "add", "photos"}, {"policy", "add", "all", "--all"}} {
		out := a.must(append(command, "--to", "nas-b", "--every", "1h", "--dry-run")...)
		if _, err := os.Stat(a.pool.Path() + "/.btrmesh"); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(out, "~3.0 MiB") {
			t.Errorf(".btrmesh: %v\n%s", err, out)
		}
	}
}

func TestSeeding_FirstRunAfterTheDiskIsIncremental(t *testing.T) {
	t.Parallel()
	l := newLab(t, "nas-a", "nas-b")
	a, b := l.nodes[0], l.nodes[1]
	usb := btrfstest.NewPool(t, btrfstest.PoolOptions{Size: poolSize})
	a.shelf = usb.Path()
	a.start()
	a.makeShares("photos", "photos/nested")
	a.must("task", "add", "photos", "--to", "nas-a:usb", "--every", "1h", "--name", "seed")
	a.runAll()
	a.must("task", "archive", "seed")
	a.kill(syscall.SIGTERM)
	a.shelf, b.shelf = "", usb.Path()
	a.start()
	b.start()
	pair(a, b)
	b.must("pool", "adopt", "usb", "--yes")
	b.must("task", "add", "photos@nas-a", "--to", "nas-b:tank", "--every", "1h", "--name", "seed")
	b.runAll()
	b.must("task", "archive", "seed")
	a.stamp("2", "photos")
	a.must("task", "add", "photos", "--to", "nas-b", "--every", "1h")
	a.runAll()
	runs := a.sends("photos-nas-b")
	if slices.ContainsFunc(runs, func(r control.Run) bool { return r.Kind == "full" }) || readText(t, b.newest("nas-a", "photos")+"/version") != "photos 2" {
		t.Errorf("runs: %+v", runs)
	}
}

func TestPromote_ReportsLostInodeFlags(t *testing.T) {
	a, b, share := twoPaired(t)
	a.must("task", "add", "photos", "--to", "nas-b", "--every", "1h")
	a.runAll()
	mustRun(t, "touch", share+"/disk.img")
	mustRun(t, "chattr", "+C", share+"/disk.img")
	a.runAll()
	b.eventually(time.Minute, "the flag is reported", func() bool {
		return strings.Contains(b.must("replica", "promote", "photos@nas-a", "--dry-run"), "+C")
	})
	a.kill(syscall.SIGKILL)
	for _, command := range [][]string{{"restore", "--as", "copy"}, {"promote", "--yes"}} {
		if out := b.must(slices.Concat([]string{"replica"}, command, []string{"photos@nas-a"})...); !strings.Contains(out, "+C") {
			t.Error(out)
		}
	}
}
