//go:build root

package test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/control"
)

// A disk that the status calls ready can be unmounted. It catches up incrementally after it was away across a restart.
func TestRotation_UnmountsAndCatchesUp(t *testing.T) {
	t.Parallel()
	a, d := newLab(t, "nas-a").nodes[0], newDisk(t)
	a.shelf = mountPoint(t, t.TempDir())
	mustRun(t, "mount", d.device, a.shelf)
	a.start()
	path := a.share("photos")
	mutate(t, path, 7, 200)
	a.must("protect", "--to", "nas-a:usb", "--to", "nas-a:spare", "--away", "14d")
	if out := a.must("sync"); !strings.Contains(out, "nas-a:spare is away") {
		t.Errorf("sync printed %q", out)
	}
	restored := filepath.Join(t.TempDir(), "photos")
	a.must("restore", path, "--to", restored)
	a.must("snapshot", "list", "photos")
	a.unmountWhenReady()

	mutate(t, path, 8, 50)
	if _, stderr, code := a.run("sync"); code == 0 || !strings.Contains(stderr, "not mounted") {
		t.Errorf("without a disk, sync exits with %d:\n%s", code, stderr)
	}
	if out, _, code := a.run("status", "--check"); code != control.ExitDegraded || !strings.Contains(out, "plug in nas-a:spare or nas-a:usb") {
		t.Errorf("without a disk, the check exits with %d:\n%s", code, out)
	}
	a.kill(syscall.SIGKILL)
	a.start()
	mustRun(t, "mount", d.device, a.shelf)
	a.must("sync")
	wantSame(t, path, a.shelf+"/.btrmesh/replicas/nas-a/photos/latest/")
	// Mounting starts a run by itself, so the one that sync requests may find nothing left to send.
	var copies []string
	for _, run := range items[control.Run](a, "task", "history", "photos-usb") {
		if run.Result == control.ResultOK {
			copies = append(copies, run.Kind)
		}
	}
	if got := strings.Join(copies, " "); got != "incremental full" {
		t.Errorf("the runs that sent data were %q, newest first", got)
	}
	a.unmountWhenReady()
}

// unmountWhenReady unmounts the second pool once the status allows it. As the manual says, a periodic listing can
// make one attempt fail, so it tries twice.
func (a *appliance) unmountWhenReady() {
	a.t.Helper()
	for attempt := 1; ; attempt++ {
		a.eventually(patience, "the disk can be unplugged", func() bool {
			return strings.Contains(a.must("status"), "nas-a:usb can be unmounted and unplugged")
		})
		a.must("status", "--check")
		out, err := exec.CommandContext(a.t.Context(), "umount", a.shelf).CombinedOutput()
		if err == nil {
			return
		}
		if attempt == 2 {
			a.t.Fatalf("umount: %v\n%s", err, out)
		}
	}
}
