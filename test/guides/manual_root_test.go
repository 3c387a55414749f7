//go:build root

package guides

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

func wantPhoto(r *lab.Reader, a *lab.Appliance, dir, want string) {
	r.T.Helper()
	if got := lab.ReadText(r.T, filepath.Join(a.Pool.Path(), dir, "beach.jpg")); got != lab.Photo(want) {
		r.T.Errorf("%s: the photo in %s begins with %.20q, want %q", a.Name, dir, got, want)
	}
}

func wantTree(r *lab.Reader, a *lab.Appliance, share, want string) {
	r.T.Helper()
	wantPhoto(r, a, share, want)
	for _, part := range r.Parts {
		wantPhoto(r, a, share+"/"+part, want)
	}
}

// deleteTree deletes a writable copy of photos that is no longer needed.
func deleteTree(r *lab.Reader, a *lab.Appliance, share string) {
	r.T.Helper()
	root := filepath.Join(a.Pool.Path(), share)
	for _, part := range slices.Backward(r.Parts) {
		lab.MustRun(r.T, "btrfs", "subvolume", "delete", filepath.Join(root, part))
	}
	lab.MustRun(r.T, "btrfs", "subvolume", "delete", root)
	r.Reconcile()
}

// wantHealthy checks that new work on source reaches the replicas of nas-b, that it has no others, and that neither side warns.
func wantHealthy(r *lab.Reader, source *lab.Appliance, content string) {
	r.T.Helper()
	r.Write(source, content)
	source.Must("task", "run", "photos-nas-b", "--wait")
	r.B.Must("restore", "photos@"+source.Name, "--as", "check")
	wantTree(r, r.B, "check", content)
	deleteTree(r, r.B, "check")
	if replicas := lab.Items[control.Replica](r.B, "replica", "list"); len(replicas) != 1+len(r.Parts) {
		r.T.Errorf("nas-b has the replicas %+v", replicas)
	}
	lab.WantShares("safe"+strings.Repeat(" safe", len(r.Parts)), source, r.B)
}

//test:full
func TestManual_Files(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	r.Follow("files.md", "Test a restore")
	r.Write(r.A, "overwritten")
	r.Follow("files.md", "Restore an earlier version")
	r.A.InPool("cmp photos/beach.jpg photos/beach-old.jpg")
	wantPhoto(r, r.A, "photos", "first")

	share := filepath.Join(r.A.Pool.Path(), "photos")
	lost := []string{"2026/harbour.jpg", "scans/letter.jpg"}
	for _, name := range lost {
		lab.MustRun(t, "install", "-D", filepath.Join(share, "beach.jpg"), filepath.Join(share, name))
	}
	r.Follow("schedules.md", "Copy now")
	r.Follow("reference/policies.md", "Protect shares")
	lab.MustRun(t, "rm", "-r", filepath.Join(share, "2026/harbour.jpg"), filepath.Join(share, "scans"))
	r.Follow("files.md", "Find a file")
	r.Follow("files.md", "Restore deleted files")
	for _, name := range lost {
		if got := lab.ReadText(t, filepath.Join(share, name)); got != lab.Photo("first") {
			t.Errorf("%s begins with %.20q, want the first photo", name, got)
		}
	}

	r.A.Kill(syscall.SIGKILL)
	r.Follow("files.md", "When the NAS is down")
	wantPhoto(r, r.B, ".", "first")
}

//test:full
func TestManual_Restoring(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	r.Write(r.A, "overwritten")
	r.Follow("reference/restoring.md", "Restore a share")
	r.Follow("reference/restoring.md", "The plan")
	r.Follow("reference/restoring.md", "Replace the original")
	wantTree(r, r.A, "photos", "first")
	wantTree(r, r.A, "photos-old", "overwritten")
	wantTree(r, r.B, "photos-restored", "first")
	deleteTree(r, r.A, "photos-old")
	wantHealthy(r, r.A, "second")
	r.Follow("reference/restoring.md", "Restore from the backup disk alone")
	wantTree(r, r.B, "rescued", "second")
	wantPhoto(r, r.B, "by-hand", "second")
	r.Follow("reference/restoring.md", "Verify the copies")
	r.Follow("reference/restoring.md", "Verify a replica")
	r.Follow("reference/restoring.md", "Repair a replica")
}

//test:full
func TestManual_Failover(t *testing.T) {
	t.Parallel()
	for name, failOver := range map[string]func(*lab.Reader){
		"planned": func(r *lab.Reader) { r.Follow("reference/recovery.md", "Planned move") },
		"unplanned": func(r *lab.Reader) {
			r.A.Kill(syscall.SIGTERM)
			r.Follow("recovery.md", "Work on the second NAS")
			r.A.Start()
			r.Follow("reference/recovery.md", "When the source returns")
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := lab.NewReader(t, "raw/2026")
			failOver(r)
			wantTree(r, r.B, "photos", "first")
			r.Write(r.B, "second")
			r.Follow("recovery.md", "Fail back")
			wantTree(r, r.A, "photos", "second")
			r.Follow("maintenance.md", "Tidy up after a failback")
			wantGone(r, r.B, "photos")
			wantHealthy(r, r.A, "third")

			r.Follow("reference/recovery.md", "Planned move") // also works after the clean-up
			wantTree(r, r.B, "photos", "third")
			r.Follow("recovery.md", "Fail back")
			wantHealthy(r, r.A, "fourth")
		})
	}
}

// A failover with --as makes new subvolumes. After the first round, the parts of the share are themselves
// made from snapshots.
//
//test:full
func TestFailoverAs_LeavesOldShareWithoutTask(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t, "raw/2026")
	r.A.Must("pool", "allow", "tank", "nas-b")
	for range 2 {
		r.A.Must("handover", "photos", "--to", "nas-b")
		r.B.Must("failover", "photos@nas-a", "--as", "photos", "--yes")
		r.B.Must("handover", "photos", "--to", "nas-a")
		lab.MustRun(t, "mv", filepath.Join(r.A.Pool.Path(), "photos"), filepath.Join(r.A.Pool.Path(), "photos.old"))
		r.A.Must("failover", "photos@nas-b", "--as", "photos", "--yes")
		r.A.Must("task", "run", "photos-nas-b", "--wait")
		r.Reconcile()
		if list := r.A.Must("task", "list"); strings.Contains(list, "photos.old") {
			t.Errorf("the read-only old share is copied:\n%s", list)
		}
		r.A.InPool(`for s in photos.old{,/raw}; do btrfs property set -ts $s ro false; done; btrfs subvolume delete photos.old{/raw/2026,/raw,}`)
		wantGone(r, r.A, "photos.old")
		wantTree(r, r.A, "photos", "first")
		r.A.Must("sync")
		r.B.Must("tidy", "--yes")
		wantGone(r, r.B, "photos")
	}
}

//test:full
func TestManual_Rollback(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	r.Write(r.A, "mistake")
	r.Follow("files.md", "Roll back a share")
	wantTree(r, r.A, "photos", "first")
	r.Follow("files.md", "Undo a rollback")
	wantTree(r, r.A, "photos", "mistake")
	r.A.InPool("mkdir photos/wiki; echo good >photos/wiki/db")
	r.A.Must("sync")
	r.A.InPool("echo bad | tee photos/wiki/db photos/wiki/plugin")
	r.Follow("files.md", "Roll back a folder")
	r.A.WantInPool("photos/wiki/db", "good")
	wantHealthy(r, r.A, "second")
}

func wantGone(r *lab.Reader, a *lab.Appliance, share string) {
	r.T.Helper()
	if _, err := os.Stat(filepath.Join(a.Pool.Path(), share)); !os.IsNotExist(err) {
		r.T.Errorf("%s still has %s: %v", a.Name, share, err)
	}
}
