//go:build root

package test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/mesh/control"
)

// The share is replicated with btrfs send and receive before the task is added.
func TestFirstRun_ReusesSnapshotOfAnotherTool(t *testing.T) {
	a, b, share := twoPaired(t)
	const size = 8 << 20
	fill(t, share, "old", size)
	before := a.replicated(b, "photos", "photos.20261201")
	fill(t, share, "new", 1000)

	add := []string{"task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "86400"}
	plan := a.must(append(add, "--dry-run")...)
	if !strings.Contains(plan, "incremental") || !strings.Contains(plan, "snapshots/photos.20261201") {
		t.Errorf("the plan is\n%s", plan)
	}
	output := a.must(add...)
	if !strings.Contains(output, "snapshots/photos.20261201, which nas-b has from another tool") {
		t.Errorf("task add printed\n%s", output)
	}
	a.must("task", "run", "photos-nas-b", "--wait")
	// Newest first; a second run may have found no changes.
	runs := items[control.Run](a, "task", "history", "photos-nas-b")
	first := runs[len(runs)-1]
	if first.Kind != "incremental" || first.Result != control.ResultOK || first.StreamBytes > size/2 {
		t.Errorf("the first run is %s %s of %d bytes: %s", first.Kind, first.Result, first.StreamBytes, first.Reason)
	}
	wantEqual(a, b, "photos-nas-b", "photos")

	for _, path := range before { // the other tool's snapshots are no longer needed and can still be deleted
		mustRun(t, "btrfs", "subvolume", "delete", path)
	}
	fill(t, share, "newer", 1000)
	a.must("task", "run", "photos-nas-b", "--wait")
	wantEqual(a, b, "photos-nas-b", "photos")
}

// replicated snapshots a share and sends it to b with btrfs-progs. It returns the snapshot's paths on
// the source and the target.
func (a *appliance) replicated(b *appliance, share, name string) []string {
	a.t.Helper()
	sourceDir, targetDir := filepath.Join(a.pool.Path(), "snapshots"), filepath.Join(b.pool.Path(), "backups")
	for _, dir := range []string{sourceDir, targetDir} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			a.t.Fatal(err)
		}
	}
	snapshot := filepath.Join(sourceDir, name)
	mustRun(a.t, "btrfs", "subvolume", "snapshot", "-r", filepath.Join(a.pool.Path(), share), snapshot)
	stream, err := exec.Command("btrfs", "send", snapshot).Output()
	if err != nil {
		a.t.Fatal(err)
	}
	receive := exec.Command("btrfs", "receive", targetDir)
	receive.Stdin = bytes.NewReader(stream)
	if out, err := receive.CombinedOutput(); err != nil {
		a.t.Fatalf("%v: %s", err, out)
	}
	return []string{snapshot, filepath.Join(targetDir, name)}
}
