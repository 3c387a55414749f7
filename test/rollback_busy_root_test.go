//go:build root

package test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// whileSaving calls do while a client saves and closes files in each subvolume of inPlaceTree. It then checks that
// every file is still live, or in a pinned snapshot.
func (a *appliance) whileSaving(label string, do func()) {
	a.t.Helper()
	var saved []string // relative to the pool; each file holds its own name
	ctx, stop := context.WithCancel(a.t.Context())
	var client sync.WaitGroup
	defer client.Wait()
	defer stop()
	client.Go(func() {
		for tick := time.Tick(5 * time.Millisecond); ctx.Err() == nil; <-tick {
			name := fmt.Sprintf("%s/%s-%d", inPlaceTree[len(saved)%len(inPlaceTree)], label, len(saved))
			if err := os.WriteFile(filepath.Join(a.pool.Path(), name), []byte(name), 0o644); err != nil {
				a.t.Errorf("the client cannot save: %v", err)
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
		places = append(places, filepath.Join(a.pool.Path(), share))
		for _, snap := range items[control.Snapshot](a, "snapshot", "list", share) {
			if !slices.ContainsFunc(snap.Copies, func(c control.SnapshotCopy) bool { return c.Self && len(c.Pins) > 0 }) {
				continue
			}
			dirs, err := filepath.Glob(filepath.Join(a.pool.Path(), ".btrmesh", "snapshots", "*", snap.Name))
			if err != nil {
				a.t.Fatal(err)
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
		a.t.Errorf("%d of %d files that were saved during the %s are neither live nor pinned", len(lost), len(saved), label)
	}
}

func TestRollback_LosesNothingThatAClientSavesMeanwhile(t *testing.T) {
	t.Parallel()
	a, b, mount := newInPlaceLab(t)
	files := filepath.Join(mount, "raw", "files")
	good := a.runTree("photos-nas-b")
	before := digestOf(t, files)
	a.mutateTree(2)
	changed := digestOf(t, files)

	a.whileSaving("rollback", func() { a.must("rollback", "photos", "--to", good, "--yes") })
	wantDigest(t, "the rollback", files, before)
	a.whileSaving("undo", func() { a.must("rollback", "photos", "--undo", "--yes") })
	wantDigest(t, "the undo", files, changed)

	a.must("sync")
	standIn(a, b, "echo work >photos/raw/files/new")
	a.whileSaving("failback", func() { a.must("failback", "--all", "--from", "nas-b", "--yes") })
	a.wantInPool("photos/raw/files/new", "work")
}

func TestRollback_FetchesASnapshotOverAnAppendOnlyFile(t *testing.T) {
	t.Parallel()
	a, _, _ := twoPaired(t)
	a.inPool("echo first >photos/log; chattr +a photos/log")
	a.must("protect", "--yes")
	good := a.runTree("photos-nas-b")
	for range 4 { // until only nas-b has the snapshot
		a.inPool("echo later >>photos/log")
		a.runTree("photos-nas-b")
	}
	a.must("rollback", "photos", "--to", good, "--yes")
	a.wantInPool("photos/log", "first")
	a.inPool("lsattr -l photos/log | grep -q Append_Only")
}

func TestRollback_StopsForAnImageThatTheKernelHolds(t *testing.T) {
	t.Parallel()
	a, _, share := twoPaired(t)
	a.inPool("truncate -s 8M photos/disk.img; mkfs.ext4 -q photos/disk.img")
	a.must("protect", "--yes")
	good := a.runTree("photos-nas-b")
	mount := t.TempDir()
	mustRun(t, "mount", "-o", "loop", filepath.Join(share, "disk.img"), mount)
	t.Cleanup(func() { mustRun(t, "umount", mount) })
	a.refuses(control.ExitConflict, "disk.img", "rollback", "photos", "--to", good, "--yes")
	for _, name := range []string{"photos/disk.img", "photos"} {
		a.refuses(control.ExitConflict, "disk.img is open", "restore", name, "--at", good, "--overwrite")
	}
}
