//go:build root

package restore

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// reconcile makes the policy everything look at the shares now.
func reconcile(a *lab.Appliance) {
	a.T.Helper()
	a.Must("policy", "enable", "everything")
}

//test:full
func TestPolicy_RollbackWithRunsBetweenTheSteps(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 2)
	a, b := l.Nodes[0], l.Nodes[1]
	at := func(name string) string { return filepath.Join(a.Pool.Path(), name) }
	a.MakeShares(lab.Tree...)
	if out := a.Must("policy", "add", "everything", "--all", "--copies", "1", "--every", "5m"); !strings.Contains(out, "trusted    nas-b") {
		t.Errorf("policy add printed:\n%s", out)
	}
	a.RunAll()
	good := b.SnapshotNames("photos@nas-a")[0]
	a.Stamp("bad", lab.Tree...)
	a.RunAll()

	a.Must("restore", "photos-nas-b", "--at", good, "--as", "photos-restored")
	for _, move := range [][2]string{{"photos", "photos-old"}, {"photos-restored", "photos"}} {
		reconcile(a)
		if err := os.Rename(at(move[0]), at(move[1])); err != nil {
			t.Fatal(err)
		}
		reconcile(a)
		a.RunAll()
	}
	lab.MustRun(t, "btrfs", "-q", "subvolume", "delete", at("photos-old/raw/2026"), at("photos-old/raw"), at("photos-old"))
	reconcile(a)

	b.Must("restore", "photos@nas-a", "--as", "check")
	b.WantSameTree("check", a)
	if got := lab.ReadText(t, filepath.Join(b.Pool.Path(), "check/raw/2026/version")); got != lab.Tree[2]+" 1" {
		t.Errorf("the replica has %q", got)
	}
	if replicas := lab.Items[control.Replica](b, "replica", "list"); len(replicas) != len(lab.Tree) {
		t.Errorf("nas-b holds %+v", replicas)
	}
	if !slices.Contains(b.SnapshotNames("photos@nas-a"), good) {
		t.Errorf("the history has lost %s", good)
	}
	for _, r := range lab.Items[control.Replica](b, "replica", "list") {
		if strings.Contains(b.Must("status", "--verbose"), "acknowledge "+r.Address) { // every file was rewritten
			b.Must("acknowledge", r.Address)
		}
	}
	a.Must("status", "--check")

	out := a.Must("appliance", "trust", "nas-b", "--undo")
	if enabled := lab.Items[control.Task](a, "task", "list", "--enabled"); len(enabled) > 0 {
		t.Errorf("%d tasks still run after:\n%s", len(enabled), out)
	}
}

// whileSaving calls do while a client saves and closes files in each subvolume of inPlaceTree. It then checks that
// every file is still live, or in a pinned snapshot.
func whileSaving(a *lab.Appliance, label string, do func()) {
	a.T.Helper()
	var saved []string // relative to the pool; each file holds its own name
	ctx, stop := context.WithCancel(a.T.Context())
	var client sync.WaitGroup
	defer client.Wait()
	defer stop()
	client.Go(func() {
		for tick := time.Tick(5 * time.Millisecond); ctx.Err() == nil; <-tick {
			name := fmt.Sprintf("%s/%s-%d", inPlaceTree[len(saved)%len(inPlaceTree)], label, len(saved))
			if err := os.WriteFile(filepath.Join(a.Pool.Path(), name), []byte(name), 0o644); err != nil {
				a.T.Errorf("the client cannot save: %v", err)
				return
			}
			saved = append(saved, name)
		}
	})
	do()
	stop()
	client.Wait()

	var places []string
	for _, share := range inPlaceTree {
		places = append(places, filepath.Join(a.Pool.Path(), share))
		for _, snap := range lab.Items[control.Snapshot](a, "snapshot", "list", share) {
			if !slices.ContainsFunc(snap.Copies, func(c control.SnapshotCopy) bool { return c.Self && len(c.Pins) > 0 }) {
				continue
			}
			dirs, err := filepath.Glob(filepath.Join(a.Pool.Path(), ".btrmesh", "snapshots", "*", snap.Name))
			if err != nil {
				a.T.Fatal(err)
			}
			places = append(places, dirs...)
		}
	}
	lost := slices.DeleteFunc(slices.Clone(saved), func(name string) bool {
		return slices.ContainsFunc(places, func(dir string) bool {
			content, err := os.ReadFile(filepath.Join(dir, filepath.Base(name)))
			return err == nil && string(content) == name
		})
	})
	if len(lost) > 0 || len(saved) == 0 {
		a.T.Errorf("%d of %d files that were saved during the %s are neither live nor pinned", len(lost), len(saved), label)
	}
}

//test:full
func TestRollback_LosesNothingThatAClientSavesMeanwhile(t *testing.T) {
	t.Parallel()
	a, b, mount := newInPlaceLab(t)
	files := filepath.Join(mount, "raw", "files")
	good := runTree(a, "photos-nas-b")
	before := lab.DigestOf(t, files)
	mutateTree(a, 2)
	changed := lab.DigestOf(t, files)

	whileSaving(a, "rollback", func() { a.Must("rollback", "photos", "--to", good, "--yes") })
	lab.WantDigest(t, "the rollback", files, before)
	whileSaving(a, "undo", func() { a.Must("rollback", "photos", "--undo", "--yes") })
	lab.WantDigest(t, "the undo", files, changed)

	a.Must("sync")
	lab.StandIn(a, b, "echo work >photos/raw/files/new")
	whileSaving(a, "failback", func() { a.Must("failback", "--all", "--from", "nas-b", "--yes") })
	a.WantInPool("photos/raw/files/new", "work")
}

//test:full
func TestRollback_FetchesASnapshotOverAnAppendOnlyFile(t *testing.T) {
	t.Parallel()
	a, _, _ := lab.TwoPaired(t)
	a.InPool("echo first >photos/log; chattr +a photos/log")
	a.Must("protect", "--yes")
	good := runTree(a, "photos-nas-b")
	for range 4 { // until only nas-b has the snapshot
		a.InPool("echo later >>photos/log")
		runTree(a, "photos-nas-b")
	}
	a.Must("rollback", "photos", "--to", good, "--yes")
	a.WantInPool("photos/log", "first")
	a.InPool("lsattr -l photos/log | grep -q Append_Only")
}

//test:full
func TestRollback_StopsForAnImageThatTheKernelHolds(t *testing.T) {
	t.Parallel()
	a, _, share := lab.TwoPaired(t)
	a.InPool("truncate -s 8M photos/disk.img; mkfs.ext4 -q photos/disk.img")
	a.Must("protect", "--yes")
	good := runTree(a, "photos-nas-b")
	mount := t.TempDir()
	lab.MustRun(t, "mount", "-o", "loop", filepath.Join(share, "disk.img"), mount)
	t.Cleanup(func() { lab.MustRun(t, "umount", mount) })
	a.Refuses(problem.ExitConflict, "disk.img", "rollback", "photos", "--to", good, "--yes")
	for _, name := range []string{"photos/disk.img", "photos"} {
		a.Refuses(problem.ExitConflict, "disk.img is open", "restore", name, "--at", good, "--overwrite")
	}
}
