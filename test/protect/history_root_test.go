//go:build root

package protect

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

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

//test:full
func TestRetention_KeepsMountedSnapshotsAndPrintedPaths(t *testing.T) {
	a, b, _ := lab.TwoPaired(t)
	a.Stamp("mounted", "photos")
	a.Must("task", "add", "photos", "--to", "nas-b", "--every", "1h", "--keep-target", "1")
	a.RunAll()
	view := t.TempDir()
	pid := strconv.Itoa(b.Process.PID())
	mounted := strings.TrimSpace(b.Must("replica", "path", "photos@nas-a", "--for", "off"))
	lab.MustRun(t, "nsenter", "--mount", "--target", pid, "mount", "--bind", mounted, view)
	defer lab.MustRun(t, "nsenter", "--mount", "--target", pid, "umount", view)
	a.Stamp("printed", "photos")
	a.RunAll()
	printed := strings.TrimSpace(b.Must("replica", "path", "photos@nas-a"))
	for _, version := range []string{"pruned", "newest"} {
		a.Stamp(version, "photos")
		a.RunAll()
	}
	b.Eventually(time.Minute, "one snapshot is pruned", func() bool { return len(b.SnapshotNames("photos@nas-a")) == 3 })
	if got := lab.ReadText(t, mounted+"/version") + ", " + lab.ReadText(t, printed+"/version"); got != "photos mounted, photos printed" {
		t.Error(got)
	}
}

func TestTaskAdd_DryRunLeavesThePoolAlone(t *testing.T) {
	a, _, share := lab.TwoPaired(t)
	if err := os.WriteFile(share+"/big", make([]byte, 3<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, command := range [][]string{{"task", "add", "photos"}, {"policy", "add", "all", "--all"}} {
		out := a.Must(append(command, "--to", "nas-b", "--every", "1h", "--dry-run")...)
		if _, err := os.Stat(a.Pool.Path() + "/.btrmesh"); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(out, "~3.0 MiB") {
			t.Errorf(".btrmesh: %v\n%s", err, out)
		}
	}
}

//test:full
func TestSeeding_FirstRunAfterTheDiskIsIncremental(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	usb := btrfstest.NewPool(t, btrfstest.PoolOptions{Size: lab.PoolSize})
	a.Shelf = usb.Path()
	a.Start()
	a.MakeShares("photos", "photos/nested")
	a.Must("task", "add", "photos", "--to", "nas-a:usb", "--every", "1h", "--name", "seed")
	a.RunAll()
	a.Must("task", "archive", "seed")
	a.Kill(syscall.SIGTERM)
	a.Shelf, b.Shelf = "", usb.Path()
	a.Start()
	b.Start()
	lab.Pair(a, b)
	b.Must("pool", "adopt", "usb", "--yes")
	b.Must("task", "add", "photos@nas-a", "--to", "nas-b:tank", "--every", "1h", "--name", "seed")
	b.RunAll()
	b.Must("task", "archive", "seed")
	a.Stamp("2", "photos")
	a.Must("task", "add", "photos", "--to", "nas-b", "--every", "1h")
	a.RunAll()
	runs := a.Sends("photos-nas-b")
	if slices.ContainsFunc(runs, func(r control.Run) bool { return r.Kind == "full" }) || lab.ReadText(t, b.Newest("nas-a", "photos")+"/version") != "photos 2" {
		t.Errorf("runs: %+v", runs)
	}
}
