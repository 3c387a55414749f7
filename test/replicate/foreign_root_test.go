//go:build root

package replicate

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// The share is replicated with btrfs send and receive before the task is added.
//
//test:full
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

// The share is attacked between the last run of the other tool and the first of btrmesh.
//
//test:full
func TestFirstRun_AlarmsAboutLossSinceSnapshotOfAnotherTool(t *testing.T) {
	for name, attack := range map[string]string{
		"wiped":     "rm photos/doc*",
		"encrypted": `for doc in photos/doc*; do head -c 5000 /dev/urandom 1<>"$doc"; done`,
	} {
		t.Run(name, func(t *testing.T) {
			a, b, share := lab.TwoPaired(t)
			a.InPool(`for i in $(seq 20); do head -c 5000 /dev/urandom >photos/doc$i; done`)
			want := lab.DigestOf(t, share)
			foreign := replicated(a, b, "photos", "photos.20261201")
			a.InPool(attack)
			a.InPool("btrfs subvolume create photos/raw; echo new >photos/raw/file")
			a.Must("protect", "photos", "--to", "nas-b")
			a.Must("sync")

			alarm := a.AwaitWarning("guard.mass_change")
			if !strings.Contains(alarm.Text.String(), "20 of 20 files") {
				t.Errorf("the warning is %q", alarm.Text)
			}
			if _, _, code := a.Run("status", "--check"); code == 0 {
				t.Error("status --check passes")
			}
			lab.MustRun(t, "diff", "-r", "-x", "raw", share, b.Newest("nas-a", "photos"))
			for _, path := range foreign {
				lab.WantDigest(t, "the first run", path, want)
				lab.MustRun(t, "btrfs", "subvolume", "delete", path)
			}

			diff := strings.Fields(strings.TrimPrefix(alarm.Hints[1].String(), "sudo btrmesh "))
			if changes := a.Must(diff...); !strings.Contains(changes, "doc20") {
				t.Errorf("the second hint does not show the changes: %s", changes)
			}
			restore := strings.Fields(strings.TrimPrefix(alarm.Hints[2].String(), "sudo btrmesh "))
			a.Must(restore...)
			lab.WantDigest(t, alarm.Hints[2].String(), filepath.Join(a.Pool.Path(), restore[len(restore)-1]), want)
			a.Must("rollback", "photos", "--before-alarm", "--yes")
			a.InPool("diff -r -x raw photos " + restore[len(restore)-1])
			a.WantInPool("photos/raw/file", "new")
			a.Must("sync")
			b.Must("acknowledge", "--from", "nas-a")
			b.Must("verify", "photos@nas-a", "--deep")
			a.Eventually(lab.Patience, "the share is safe", func() bool {
				_, _, code := a.Run("status", "--check")
				return code == 0
			})
		})
	}
}

// The other tool takes the snapshots of a share and its nested subvolume at different times.
//
//test:full
func TestFirstRun_PartsReturnToSnapshotsOfAnotherTool(t *testing.T) {
	a, b, _ := lab.TwoPaired(t)
	// With equal files, those that return to photos would count as moved from photos/raw.
	a.InPool(`btrfs subvolume create photos/raw; for i in $(seq 20); do echo $i >photos/doc$i; echo raw $i >photos/raw/doc$i; done`)
	replicated(a, b, "photos", "photos.20261201")
	a.InPool("cp -r photos original; sleep 1")
	replicated(a, b, "photos/raw", "raw.20261201")
	a.InPool("sleep 2; rm photos/doc* photos/raw/doc*")
	a.Must("protect", "photos", "--to", "nas-b")
	a.Must("sync")
	a.Eventually(lab.Patience, "both alarms", func() bool {
		warnings, _, _ := a.Run("status", "--json")
		return strings.Count(warnings, "20 of 20 files") >= 2
	})
	a.Must("rollback", "photos", "--before-alarm", "--yes")
	a.Must("rollback", "photos/raw", "--before-alarm", "--yes")
	a.InPool("diff -r original photos")
}

//test:full
func TestFirstRun_DeletedParentDoesNotReturn(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	replicated(a, b, "photos", "photos.20261201")
	lab.Fill(t, share, "new", 1000)
	a.Must("protect", "photos", "--to", "nas-b")
	a.Must("sync")
	b.Must("acknowledge") // it waits for the guard
	b.Must("snapshot", "delete", "photos@nas-a", "--before", "latest", "--yes")
	lab.Fill(t, share, "newer", 1000)
	a.Must("sync")
	b.Must("acknowledge")
	if names := b.SnapshotNames("photos@nas-a"); len(names) != 2 {
		t.Errorf("the snapshots are %q, want those of the two runs", names)
	}
}

//test:full
func TestFirstRun_OfReleasedSourceIsComparedWithItsParent(t *testing.T) {
	a, b, share := releasePair(t, "nas-a")
	a.InPool(`for i in $(seq 20); do echo $i >photos/doc$i; done`)
	replicated(a, b, "photos", "photos.20261201")
	a.InPool("rm photos/doc*")
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "86400")
	a.Must("task", "run", "photos-nas-b", "--wait")
	b.AwaitWarning("guard.mass_change")
	lab.Fill(t, share, "new", 1000)
	a.Must("task", "run", "photos-nas-b", "--wait")
	lab.WantEqual(a, b, "photos-nas-b", "photos")
}

// Neither loss is a mass change by itself.
//
//test:full
func TestFirstRun_SnapshotOfAnotherToolIsABaseline(t *testing.T) {
	a, b, _ := lab.TwoPaired(t)
	a.InPool(`for i in $(seq 10 49); do echo $i >photos/doc$i; done`)
	replicated(a, b, "photos", "photos.20261201")
	a.InPool("rm photos/doc1[0-7]")
	a.Must("protect", "photos", "--to", "nas-b")
	a.Must("sync")
	b.Eventually(lab.Patience, "the history begins with the parent", func() bool { return len(b.SnapshotNames("photos@nas-a")) == 2 })
	a.Must("status", "--check")

	a.InPool("rm photos/doc2[0-7]")
	a.Must("sync")
	if alarm := a.AwaitWarning("guard.mass_change"); !strings.Contains(alarm.Text.String(), "16 of 40 files") {
		t.Errorf("the warning is %q", alarm.Text)
	}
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
