//go:build root

package protect

import (
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// A disk that the status calls ready can be unmounted. It catches up incrementally after it was away across a restart.
//
//test:full
func TestRotation_UnmountsAndCatchesUp(t *testing.T) {
	t.Parallel()
	a, d := lab.New(t, "nas-a").Nodes[0], lab.NewDisk(t)
	a.Shelf = lab.MountPoint(t, t.TempDir())
	lab.MustRun(t, "mount", d.Device, a.Shelf)
	a.Start()
	path := a.Share("photos")
	lab.Mutate(t, path, 7, 200)
	a.Must("protect", "--to", "nas-a:usb", "--to", "nas-a:spare", "--away", "14d")
	if out := a.Must("sync"); !strings.Contains(out, "nas-a:spare is away") {
		t.Errorf("sync printed %q", out)
	}
	restored := filepath.Join(t.TempDir(), "photos")
	a.Must("restore", path, "--to", restored)
	a.Must("snapshot", "list", "photos")
	unmountWhenReady(a)

	lab.Mutate(t, path, 8, 50)
	if _, stderr, code := a.Run("sync"); code == 0 || !strings.Contains(stderr, "not mounted") {
		t.Errorf("without a disk, sync exits with %d:\n%s", code, stderr)
	}
	a.Must("status", "--check") // the disk is not due yet
	if out := a.Must("status", "--verbose"); !strings.Contains(out, "photos was last copied") || strings.Contains(out, "is safe") {
		t.Errorf("without a disk, the status is:\n%s", out)
	}
	a.Kill(syscall.SIGKILL)
	a.Start()
	lab.MustRun(t, "mount", d.Device, a.Shelf)
	a.Must("sync")
	lab.WantSame(t, path, a.Shelf+"/.btrmesh/replicas/nas-a/photos/latest/")
	// Mounting starts a run by itself, so the one that sync requests may find nothing left to send.
	var copies []string
	for _, run := range lab.Items[control.Run](a, "task", "history", "photos-usb") {
		if run.Result == control.ResultOK {
			copies = append(copies, run.Kind)
		}
	}
	if got := strings.Join(copies, " "); got != "incremental full" {
		t.Errorf("the runs that sent data were %q, newest first", got)
	}
	unmountWhenReady(a)
}

//test:full
func TestRotation_ReportsADiskThatIsMountedWithSubvol(t *testing.T) {
	t.Parallel()
	a, d := lab.New(t, "nas-a").Nodes[0], lab.NewDisk(t)
	a.Shelf = lab.MountPoint(t, t.TempDir())
	lab.MustRun(t, "mount", d.Device, a.Shelf)
	lab.MustRun(t, "btrfs", "subvolume", "create", a.Shelf+"/inner")
	a.Start()
	path := a.Share("photos")
	a.Must("protect", "photos", "--to", "nas-a:usb", "--away", "14d")
	a.Must("sync")
	unmountWhenReady(a)

	lab.Mutate(t, path, 8, 50)
	lab.MustRun(t, "mount", "-o", "subvol=inner", d.Device, a.Shelf)
	_, stderr, code := a.Run("sync")
	remount := "sudo umount " + a.Shelf + " && sudo mount -o subvolid=5 UUID="
	if code == 0 || !strings.Contains(stderr, "only a subvolume") || !strings.Contains(stderr, remount) {
		t.Fatalf("sync exits with %d:\n%s", code, stderr)
	}
	a.Kill(syscall.SIGKILL) // a periodic listing could make umount fail
	lab.MustRun(t, "umount", a.Shelf)
	lab.MustRun(t, "mount", "-o", "subvolid=5", d.Device, a.Shelf)
	a.Start()
	a.Must("sync")
	lab.WantSame(t, path, a.Shelf+"/.btrmesh/replicas/nas-a/photos/latest/")
}

// unmountWhenReady unmounts the second pool once the status allows it. As the manual says, a periodic listing can
// make one attempt fail, so it tries twice.
func unmountWhenReady(a *lab.Appliance) {
	a.T.Helper()
	for attempt := 1; ; attempt++ {
		a.Eventually(lab.Patience, "the disk can be unplugged", func() bool {
			return strings.Contains(a.Must("status", "--verbose"), "nas-a:usb can be unmounted and unplugged")
		})
		a.Must("status", "--check")
		out, err := exec.CommandContext(a.T.Context(), "umount", a.Shelf).CombinedOutput()
		if err == nil {
			return
		}
		if attempt == 2 {
			a.T.Fatalf("umount: %v\n%s", err, out)
		}
	}
}
