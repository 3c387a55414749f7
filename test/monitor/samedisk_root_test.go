//go:build root

package monitor

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// mountPartitions makes a disk with a partition for each type of file system, and returns the mount points.
func mountPartitions(t *testing.T, types ...string) (dirs []string) {
	t.Helper()
	const sectors = 1 << 20
	image := t.TempDir() + "/image"
	lab.MustRun(t, "truncate", "--size", fmt.Sprint((len(types)+1)*sectors*512), image)
	out, err := exec.CommandContext(t.Context(), "losetup", "--find", "--partscan", "--show", image).Output()
	if err != nil {
		t.Fatal(err)
	}
	disk := strings.TrimSpace(string(out))
	defer lab.MustRun(t, "losetup", "--detach", disk) // it takes effect with the last unmount
	for i, fileSystem := range types {
		partition := fmt.Sprintf("%sp%d", disk, i+1)
		dir := t.TempDir()
		lab.MustRun(t, "addpart", disk, fmt.Sprint(i+1), fmt.Sprint((i+1)*sectors), fmt.Sprint(sectors))
		lab.MustRun(t, "mkfs."+fileSystem, "-q", partition)
		lab.MustRun(t, "mount", partition, dir)
		t.Cleanup(func() { lab.MustRun(t, "umount", "--lazy", dir) })
		dirs = append(dirs, dir)
	}
	return dirs
}

func wantUncountedSync(a *lab.Appliance) {
	a.T.Helper()
	if _, stderr, exit := a.Run("sync"); exit != problem.ExitTransfer || !strings.Contains(stderr, "on the same disk") {
		a.T.Errorf("sync exits with %d: %s", exit, stderr)
	}
}

//test:full
func TestSameDisk_CopyOnAnotherPartitionCountsOnlyOnceAccepted(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ fileSystem, place string }{
		"pool": {"btrfs", "nas-a:usb"}, "vault": {"ext4", "box"}, "vault on btrfs": {"btrfs", "box"},
	} {
		t.Run(name, func(t *testing.T) {
			dirs := mountPartitions(t, "btrfs", c.fileSystem)
			a := lab.New(t, "nas-a").Nodes[0]
			a.Mount = dirs[0]
			if c.place != "box" {
				a.Shelf = dirs[1]
			}
			lab.MustRun(t, "btrfs", "subvolume", "create", a.Mount+"/photos")
			a.Start()
			defer a.Kill(syscall.SIGTERM)
			if c.place == "box" {
				a.Must("vault", "add", "box", dirs[1]+"/vault", "--key-file", a.Dir+"/key")
			}
			a.Must("protect", "photos", "--to", c.place, "--yes")
			wantUncountedSync(a)
			warning := a.AwaitWarning("place.same_disk")
			lab.WantShares("no_copy", a)
			paste(a, warning.Hints[1].String())
			lab.WantShares("safe", a)
			a.Must("status", "--check")
		})
	}
}

//test:full
func TestSameDisk_ImageInThePoolDoesNotEndADrain(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.MakeShares("photos")
	image := a.Pool.Path() + "/backup.img"
	a.Shelf = t.TempDir()
	lab.MustRun(t, "truncate", "--size", "512M", image)
	lab.MustRun(t, "mkfs.btrfs", "-q", image)
	lab.MustRun(t, "mount", "-o", "loop", image, a.Shelf)
	defer lab.MustRun(t, "umount", "--lazy", a.Shelf)
	a.Start()
	defer a.Kill(syscall.SIGTERM)
	b.Start()
	lab.Pair(a, b)
	l.WaitUntilOnline()
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "1h")
	a.Must("sync")
	a.Must("task", "disable", "photos-nas-b")
	a.Must("task", "archive", "photos-nas-b")
	a.Must("task", "add", "photos", "--to", "nas-a", "--pool", "usb", "--every", "1h")
	wantUncountedSync(a)
	warning := a.AwaitWarning("place.same_disk")

	isMoved := func() bool {
		drain := lab.JSONOf[control.Drain](t, a.Must("appliance", "drain", "nas-b", "--dry-run", "--json"))
		return drain.Shares[0].State == control.DrainMoved
	}
	if isMoved() {
		t.Error("the copy on nas-b counts as replaced by one in the share's own pool")
	}
	paste(a, warning.Hints[1].String())
	a.Eventually(lab.Patience, "the accepted copy counts", isMoved)
}
