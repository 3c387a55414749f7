//go:build root

package guides

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

//test:full
func TestGuide_BiggerDataDisk(t *testing.T) {
	t.Parallel()
	const sendSnapshots = `for share in photos photos/raw; do
		snapshot=$(%s); mkdir -p received/$share; btrfs -q send "$snapshot" | btrfs -q receive received/$share
		rmdir $share || true; btrfs -q subvolume snapshot received/$share/$(basename "$snapshot") $share; done`
	for name, tt := range map[string]struct {
		script        string
		isIncremental bool
	}{
		"cp": {script: `btrfs -q subvolume create photos; btrfs -q subvolume create photos/raw; cp -a "$OLD/photos" .`},
		"btrfs send": {script: strings.Replace(sendSnapshots, "%s",
			`s=$OLD/moving-$(basename $share); btrfs -q subvolume snapshot -r "$OLD/$share" "$s"; echo "$s"`, 1)},
		"btrfs send of the last snapshot": {isIncremental: true, script: strings.Replace(sendSnapshots, "%s",
			`id=$(btrfs subvolume show "$OLD/$share" | awk '$1 == "UUID:" {print $2}'); ls -d "$OLD/.btrmesh/snapshots/$id"/* | tail -1`, 1)},
	} {
		t.Run(name, func(t *testing.T) {
			r := lab.NewReader(t)
			first := r.B.SnapshotNames("photos@nas-a")[0]
			r.Write(r.A, "second")
			r.A.Must("sync")
			old := r.A.Pool.Path()
			r.A.ReplaceDisk()
			r.A.InPool("OLD=" + old + "; " + tt.script)
			if tt.isIncremental {
				r.A.Must("pool", "adopt", "tank", "--copied", "--yes")
				r.A.Must("sync")
			} else {
				r.Follow("maintenance.md", "If you copy the files")
			}
			if history := r.A.Must("task", "history", "photos-nas-b"); (strings.Count(history, "full") == 1) != tt.isIncremental {
				t.Errorf("the runs are:\n%s", history)
			}
			wantHealthy(r, r.A, "third")
			r.A.Must("status", "--check")
			r.A.Must("rollback", "photos", "--to", first, "--yes")
			wantTree(r, r.A, "photos", "first")
		})
	}
}

//test:full
func TestAdoptCopies_NamesAPinThatOnlyTheOldDiskHas(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	r.A.Must("protect", "--keep-target", "1", "--yes")
	r.A.Must("snapshot", "create", "photos")
	r.A.Must("sync")
	r.A.Must("snapshot", "pin", "photos", "latest", "--with-copies=false")
	pinned := r.B.SnapshotNames("photos@nas-a")[0]
	r.Write(r.A, "second")
	r.A.Must("sync")
	old := r.A.Pool.Path()
	r.A.ReplaceDisk()
	r.A.InPool(`btrfs -q subvolume create photos; btrfs -q subvolume create photos/raw; cp -a "` + old + `/photos" .`)
	plan := r.A.Must("pool", "adopt", "tank", "--copied", "--dry-run")
	if !strings.Contains(plan, "photos: only the old disk has its snapshot of ") || !strings.Contains(plan, "Pinned: "+pinned) {
		t.Errorf("the plan omits the pinned snapshot %s:\n%s", pinned, plan)
	}
}

//test:full
func TestGuide_ReinstalledSecondNAS(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	r.B.Kill(syscall.SIGKILL)
	if err := os.RemoveAll(r.B.Daemon().StateDir()); err != nil {
		t.Fatal(err)
	}
	r.B.Start()
	r.Follow("maintenance.md", "Reinstall or replace the second NAS")
	wantHealthy(r, r.A, "second")
	if history := r.A.Must("task", "history", "photos-nas-b"); strings.Count(history, "full") != 1 {
		t.Errorf("only the first run should be full:\n%s", history)
	}
}

//test:full
func TestGuide_StopCopyingAShare(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	r.Follow("maintenance.md", "Stop copying a share")
	wantTree(r, r.A, "photos", "first")
	if replicas := lab.Items[control.Replica](r.B, "replica", "list"); len(replicas) > 0 {
		t.Errorf("nas-b has the replicas %+v", replicas)
	}
	if snapshots, _ := filepath.Glob(r.A.Pool.Path() + "/.btrmesh/snapshots/*/*"); len(snapshots) > 0 {
		t.Errorf("nas-a has the snapshots %q", snapshots)
	}
	r.A.Must("protect", "photos", "--yes")
	r.A.Must("sync")
	wantHealthy(r, r.A, "second")
}
