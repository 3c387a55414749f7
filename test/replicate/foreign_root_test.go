//go:build root

package replicate

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/mesh/control"
	"btrmesh/test/internal/lab"
)

// The share is replicated with btrfs send and receive before the task is added.
func TestFirstRun_ReusesSnapshotOfAnotherTool(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	const size = 8 << 20
	lab.Fill(t, share, "old", size)
	before := replicated(a, b, "photos", "photos.20261201")
	lab.Fill(t, share, "new", 1000)

	add := []string{"task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "86400"}
	plan := a.Must(append(add, "--dry-run")...)
	if !strings.Contains(plan, "incremental") || !strings.Contains(plan, "snapshots/photos.20261201") {
		t.Errorf("the plan is\n%s", plan)
	}
	output := a.Must(add...)
	if !strings.Contains(output, "snapshots/photos.20261201, which nas-b has from another tool") {
		t.Errorf("task add printed\n%s", output)
	}
	a.Must("task", "run", "photos-nas-b", "--wait")
	// Newest first; a second run may have found no changes.
	runs := lab.Items[control.Run](a, "task", "history", "photos-nas-b")
	first := runs[len(runs)-1]
	if first.Kind != "incremental" || first.Result != control.ResultOK || first.StreamBytes > size/2 {
		t.Errorf("the first run is %s %s of %d bytes: %s", first.Kind, first.Result, first.StreamBytes, first.Reason)
	}
	lab.WantEqual(a, b, "photos-nas-b", "photos")

	for _, path := range before { // the other tool's snapshots are no longer needed and can still be deleted
		lab.MustRun(t, "btrfs", "subvolume", "delete", path)
	}
	lab.Fill(t, share, "newer", 1000)
	a.Must("task", "run", "photos-nas-b", "--wait")
	lab.WantEqual(a, b, "photos-nas-b", "photos")
}

// replicated snapshots a share and sends it to b with btrfs-progs. It returns the snapshot's paths on
// the source and the target.
func replicated(a *lab.Appliance, b *lab.Appliance, share, name string) []string {
	a.T.Helper()
	sourceDir, targetDir := filepath.Join(a.Pool.Path(), "snapshots"), filepath.Join(b.Pool.Path(), "backups")
	for _, dir := range []string{sourceDir, targetDir} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			a.T.Fatal(err)
		}
	}
	snapshot := filepath.Join(sourceDir, name)
	lab.MustRun(a.T, "btrfs", "subvolume", "snapshot", "-r", filepath.Join(a.Pool.Path(), share), snapshot)
	stream, err := exec.Command("btrfs", "send", snapshot).Output()
	if err != nil {
		a.T.Fatal(err)
	}
	receive := exec.Command("btrfs", "receive", targetDir)
	receive.Stdin = bytes.NewReader(stream)
	if out, err := receive.CombinedOutput(); err != nil {
		a.T.Fatalf("%v: %s", err, out)
	}
	return []string{snapshot, filepath.Join(targetDir, name)}
}
