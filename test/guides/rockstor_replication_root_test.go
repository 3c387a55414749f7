//go:build root

package guides

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/distro"
	"btrmesh/test/support/lab"
)

// rockstorReplica is the share on nas-b into which Rockstor's replication receives photos.
const rockstorReplica = "6f1c2a9e-41d7-4b0a-9c55-0e8d3b7a1f24_photos"

// rockstorTask leaves on the disks what Rockstor's replication of photos from nas-a to nas-b does.
type rockstorTask struct {
	*lab.Reader
	runs int
}

func newRockstorTask(t *testing.T) *rockstorTask {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b")
	for _, a := range l.Nodes {
		a.Install(distro.Rockstor)
	}
	r := lab.ReaderOf(l)
	lab.Pair(r.A, r.B)
	r.A.Must("pool", "allow", "tank", "nas-b")
	r.B.InPool("btrfs subvolume create " + rockstorReplica)
	return &rockstorTask{Reader: r}
}

func replicationSnapshot(share string, run int) string {
	return fmt.Sprintf(".snapshots/%s/photos_1_replication_%d", share, run)
}

// run changes photos and replicates it. Each side keeps three snapshots, and an older one replaces the share on nas-b.
func (r *rockstorTask) run() {
	r.T.Helper()
	r.runs++
	r.Write(r.A, fmt.Sprint("run ", r.runs))
	if oldest := r.runs - 3; oldest > 0 {
		r.A.InPool("btrfs subvolume delete " + replicationSnapshot("photos", oldest))
		r.B.InPool(fmt.Sprintf("btrfs subvolume delete %[1]s; btrfs property set -f %[2]s ro false; mv %[2]s %[1]s",
			rockstorReplica, replicationSnapshot(rockstorReplica, oldest)))
	}
	parent := ""
	if r.runs > 1 {
		parent = "-p " + replicationSnapshot("photos", r.runs-1)
	}
	r.A.InPool(fmt.Sprintf(`mkdir -p .snapshots/photos %[3]q
		btrfs subvolume snapshot -r photos %[1]s
		btrfs send %[2]s %[1]s | btrfs receive %[3]q`,
		replicationSnapshot("photos", r.runs), parent, filepath.Join(r.B.Pool.Path(), ".snapshots", rockstorReplica)))
}

// protectTarget protects all shares of nas-b, and checks that only the wanted ones in tank have a task.
func (r *rockstorTask) protectTarget(want ...string) (printed string) {
	r.T.Helper()
	printed = r.B.Must("protect", "--to", "nas-a")
	r.B.Must("sync")
	var got []string
	for _, task := range lab.Items[control.Task](r.B, "task", "list") {
		if task.Pool == "tank" {
			got = append(got, task.Share)
		}
	}
	if !slices.Equal(got, want) {
		r.T.Fatalf("after %d runs of Rockstor, nas-b has tasks for %q, want %q", r.runs, got, want)
	}
	return printed
}

//test:full
func TestManual_FromRockstorReplication(t *testing.T) {
	t.Parallel()
	const page, size = "rockstor.md", 32 << 20
	r := newRockstorTask(t)
	r.Substitute(distro.Tank+"/.snapshots/photos", r.A.Pool.Path()+"/.snapshots/photos")
	for _, dir := range []string{"/mnt2", distro.Tank, distro.Tank + "/.snapshots"} {
		r.Substitute(dir+"/ID_photos", r.B.System.Path(dir+"/"+rockstorReplica))
	}
	lab.Fill(t, filepath.Join(r.A.Pool.Path(), "photos"), "video", size)
	for range 5 {
		r.run()
	}
	r.B.System.MountShare(rockstorReplica)
	r.Write(r.A, "second")
	r.Follow(page, "Move from Rockstor's replication")
	r.Write(r.A, "third")
	r.Follow(page, "Retire Rockstor's replication")
	wantListing(r.B, "", "")

	r.Write(r.A, "fourth")
	r.A.Must("sync")
	wantPhoto(r.Reader, r.B, ".btrmesh/replicas/nas-a/photos/latest", "fourth")
	lab.MustRun(t, "cmp", filepath.Join(r.A.Pool.Path(), "photos/video"), filepath.Join(r.B.Newest("nas-a", "photos"), "video"))
	runs := lab.Items[control.Run](r.A, "task", "history", "photos-nas-b")
	if slices.ContainsFunc(runs, func(run control.Run) bool { return run.StreamBytes > size/2 }) {
		t.Errorf("a run sent the data again: %+v", runs)
	}
}

//test:full
func TestRockstor_InheritedDamageIsRepairedPromptly(t *testing.T) {
	t.Parallel()
	r := newRockstorTask(t)
	photos := filepath.Join(r.A.Pool.Path(), "photos")
	lab.Fill(t, photos, "video", 1<<20)
	r.run()
	btrfstest.CorruptAt(t, r.B.Pool, filepath.Join(r.B.Pool.Path(), replicationSnapshot(rockstorReplica, 1), "video"), 0)
	r.A.Must("protect", "photos", "--to", "nas-b")
	syncs := func() bool { // the copy does not count between the discovery of the damage and the end of its repair
		_, stderr, code := r.A.Run("sync")
		if code != 0 && !strings.Contains(stderr, "because it has unreadable or altered files") {
			t.Fatalf("sync exits with %d:\n%s", code, stderr)
		}
		return code == 0
	}
	syncs()
	r.Write(r.A, "second")
	syncs()
	if runs := r.A.Sends("photos-nas-b"); slices.ContainsFunc(runs, func(run control.Run) bool { return run.Kind == "full" }) {
		t.Fatalf("the replica does not continue Rockstor's copy: %+v", runs)
	}
	want := lab.ReadText(t, filepath.Join(photos, "video"))
	r.B.Eventually(4*time.Minute, "the copy is readable", func() bool {
		got, err := os.ReadFile(filepath.Join(r.B.Newest("nas-a", "photos"), "video"))
		return err == nil && string(got) == want
	})
	r.A.Eventually(lab.Patience, "the copy counts again", syncs)
}

//test:full
func TestRockstor_ProtectSkipsItsReplicaUntilItIsRetired(t *testing.T) {
	t.Parallel()
	const reason = "Rockstor's replication"
	r := newRockstorTask(t)
	if printed := r.protectTarget(); !strings.Contains(printed, reason) {
		t.Errorf("protect gives no reason:\n%s", printed)
	}

	// The first snapshot is writable while it arrives, and Rockstor mounts it as a share.
	partial := replicationSnapshot(rockstorReplica, 0)
	r.B.InPool(fmt.Sprintf("mkdir -p %s; btrfs subvolume create %s", filepath.Dir(partial), partial))
	r.B.System.MountShare(partial)
	r.protectTarget()
	for range 5 {
		r.run()
		r.protectTarget()
	}
	if status := r.B.Must("status", "--verbose"); !strings.Contains(status, reason) {
		t.Errorf("status gives no reason:\n%s", status)
	}
	r.B.Must("status", "--check")

	r.B.InPool("btrfs subvolume delete .snapshots/*/*")
	r.protectTarget(rockstorReplica)
}

//test:full
func TestRockstor_ReplicaWithATaskIsStillCopied(t *testing.T) {
	t.Parallel()
	for name, addTask := range map[string]func(*rockstorTask){
		"by name": func(r *rockstorTask) { r.B.Must("protect", rockstorReplica, "--to", "nas-a") },
		"by the policy for all shares": func(r *rockstorTask) { // as earlier releases did
			r.B.InPool("mv .snapshots/* .snapshots/aside")
			r.protectTarget(rockstorReplica)
			r.B.InPool("mv .snapshots/aside .snapshots/" + rockstorReplica)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRockstorTask(t)
			for range 4 {
				r.run()
			}
			addTask(r)
			r.B.Must("sync")
			r.run()
			r.protectTarget(rockstorReplica)
			wantPhoto(r.Reader, r.A, ".btrmesh/replicas/nas-b/"+rockstorReplica+"/latest", "run 2")
		})
	}
}
