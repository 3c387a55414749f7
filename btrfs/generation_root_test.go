//go:build root

package btrfs_test

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/test/support/pooltest"
)

// changes returns named operations on a share that contains a 4096-byte "file", and whether each
// counts as a change.
func changes() map[string]change {
	return map[string]change{
		"nothing":          {do: func(string) error { return nil }, changed: false},
		"write":            {do: overwrite, changed: true},
		"append":           {do: appendTo, changed: true},
		"write in place":   {do: writeInPlace, changed: true},
		"mapped write":     {do: writeMapped, changed: true},
		"truncation":       {do: func(dir string) error { return os.Truncate(dir+"/file", 10) }, changed: true},
		"hole":             {do: punch, changed: true},
		"mode":             {do: func(dir string) error { return os.Chmod(dir+"/file", 0o640) }, changed: true},
		"owner":            {do: func(dir string) error { return os.Chown(dir+"/file", 7, 7) }, changed: true},
		"times":            {do: func(dir string) error { return os.Chtimes(dir+"/file", pooltest.Taken, pooltest.Taken) }, changed: true},
		"attribute":        {do: func(dir string) error { return unix.Setxattr(dir+"/file", "user.a", []byte("b"), 0) }, changed: true},
		"attribute of top": {do: func(dir string) error { return unix.Setxattr(dir, "user.a", []byte("b"), 0) }, changed: true},
		"rename":           {do: func(dir string) error { return os.Rename(dir+"/file", dir+"/new") }, changed: true},
		"removal":          {do: func(dir string) error { return os.Remove(dir + "/file") }, changed: true},
		"link":             {do: func(dir string) error { return os.Link(dir+"/file", dir+"/link") }, changed: true},
		"directory":        {do: func(dir string) error { return os.Mkdir(dir+"/dir", 0o755) }, changed: true},
		"node":             {do: func(dir string) error { return unix.Mkfifo(dir+"/fifo", 0o600) }, changed: true},
		"clone":            {do: cloneInto, changed: true},
		"write after sync": {do: writeAfterSync, changed: true},
		"read":             {do: readBack, changed: false},
		"other snapshot":   {do: snapshotOf, changed: false},
		"write next to it": {do: func(dir string) error { return overwrite(filepath.Dir(dir)) }, changed: false},
	}
}

type change struct {
	do      func(dir string) error
	changed bool
}

func TestGeneration_DetectsChanges(t *testing.T) {
	p := pooltest.NewPool(t, "noatime")
	pooltest.Must(t, os.WriteFile(filepath.Join(p.Path(), "file"), make([]byte, 4096), 0o600))
	for name, c := range changes() {
		t.Run(name, func(t *testing.T) {
			share, snap := snapshottedShare(t, p, name)
			pooltest.Must(t, c.do(filepath.Join(p.Path(), name)))
			now, err := p.Generation(t.Context(), share)
			pooltest.Must(t, err)
			if changed := now > snap.OTransID; changed != c.changed {
				t.Errorf("generation is %d, the snapshot's otransid %d: changed is %v, want %v",
					now, snap.OTransID, changed, c.changed)
			}
		})
	}
}

// The kernel keeps the root item of a deleted snapshot until cleanup, but refuses to read its tree.
// Concurrent listings must tolerate that.
//
//test:full
func TestPool_ToleratesConcurrentSnapshotDeletion(t *testing.T) {
	p := pooltest.NewPool(t, "noatime")
	share, _ := snapshottedShare(t, p, "share")
	end := time.Now().Add(5 * time.Second)
	var churn sync.WaitGroup
	churn.Go(func() {
		for i := 0; time.Now().Before(end); i++ {
			wantNil(t, overwrite(filepath.Join(p.Path(), "share")))
			other, err := p.Snapshot(t.Context(), share, "other", pooltest.Taken.Add(time.Duration(i)*time.Second))
			wantNil(t, err)
			wantNil(t, p.ReleaseSnapshot(t.Context(), other, other.Tasks[0]))
		}
	})
	for time.Now().Before(end) {
		_, err := p.Generation(t.Context(), share)
		wantNil(t, err)
		_, err = p.Snapshots(t.Context())
		wantNil(t, err)
		_, err = p.Shares(t.Context())
		wantNil(t, err)
	}
	churn.Wait()
}

// wantNil is like must, but may be called from any goroutine.
func wantNil(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

// A change that only the log tree holds reaches the subvolume at the next mount.
//
//test:full
func TestGeneration_DetectsLogReplay(t *testing.T) {
	for _, name := range []string{
		"write", "append", "write in place", "truncation", "hole", "mode", "owner", "times", "attribute",
		"attribute of top", "rename", "link", "directory", "clone",
	} {
		t.Run(name, func(t *testing.T) {
			file, crashed := pooltest.NewImage(t), filepath.Join(t.TempDir(), "crashed")
			var share btrfs.Share
			var snap btrfs.Snapshot
			t.Run("before", func(t *testing.T) {
				p := pooltest.OpenPool(t, pooltest.Mount(t, file, "noatime,commit=300"))
				pooltest.Must(t, os.WriteFile(filepath.Join(p.Path(), "file"), make([]byte, 4096), 0o600))
				share, snap = snapshottedShare(t, p, name)
				pooltest.Must(t, changes()[name].do(filepath.Join(p.Path(), name)))
				fsyncAll(t, filepath.Join(p.Path(), name))
				pooltest.Run(t, "cp", "--sparse=always", file, crashed)
			})
			p := pooltest.OpenPool(t, pooltest.Mount(t, crashed, "noatime"))
			now, err := p.Generation(t.Context(), share)
			pooltest.Must(t, err)
			if now <= snap.OTransID {
				t.Errorf("generation is %d, the snapshot's otransid %d", now, snap.OTransID)
			}
			pooltest.Must(t, snapshotOf(filepath.Join(p.Path(), name)))
			again, err := p.Generation(t.Context(), share)
			pooltest.Must(t, err)
			if again <= snap.OTransID {
				t.Errorf("after another snapshot generation is %d, the otransid %d", again, snap.OTransID)
			}

			before := lastChange(t, p, snap)
			replayed := lastChange(t, p, pooltest.Snapshot(t, p, share, "second"))
			unchanged := lastChange(t, p, pooltest.Snapshot(t, p, share, "third"))
			pooltest.Must(t, os.WriteFile(filepath.Join(p.Path(), name, "later"), nil, 0o600))
			later := lastChange(t, p, pooltest.Snapshot(t, p, share, "fourth"))
			if replayed <= before || unchanged != replayed || later <= replayed {
				t.Errorf("last change: %d before the replay, %d after it, %d without a write, %d after one", before, replayed, unchanged, later)
			}
		})
	}
}

func lastChange(t *testing.T, p *btrfs.Pool, snap btrfs.Snapshot) uint64 {
	t.Helper()
	transID, err := p.LastChange(t.Context(), snap)
	pooltest.Must(t, err)
	return transID
}

// snapshottedShare makes a share that changes() can be applied to and takes a
// snapshot of it.
func snapshottedShare(t *testing.T, p *btrfs.Pool, name string) (btrfs.Share, btrfs.Snapshot) {
	t.Helper()
	share := pooltest.NewShare(t, p, name)
	dir := filepath.Join(p.Path(), name)
	pooltest.Must(t, os.WriteFile(dir+"/file", make([]byte, 4096), 0o600))
	pooltest.Must(t, os.WriteFile(dir+"/nocow", nil, 0o600))
	pooltest.Run(t, "chattr", "+C", dir+"/nocow")
	pooltest.Must(t, os.WriteFile(dir+"/nocow", make([]byte, 4096), 0o600))
	return share, pooltest.Snapshot(t, p, share, "task")
}

func fsyncAll(t *testing.T, dir string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	pooltest.Must(t, err)
	for _, e := range entries {
		f := pooltest.OpenDir(t, filepath.Join(dir, e.Name()))
		pooltest.Must(t, f.Sync())
	}
	pooltest.Must(t, pooltest.OpenDir(t, dir).Sync())
}

func TestGeneration_IgnoresOwnSnapshots(t *testing.T) {
	p := pooltest.NewPool(t, "noatime")
	share := pooltest.NewShare(t, p, "a")
	pooltest.Must(t, os.WriteFile(filepath.Join(p.Path(), "a/file"), []byte("x"), 0o600))
	for _, task := range []string{"one", "two", "three"} {
		snap := pooltest.Snapshot(t, p, share, task)
		now, err := p.Generation(t.Context(), share)
		pooltest.Must(t, err)
		if snap.OTransID < now {
			t.Errorf("taking a snapshot raised the generation to %d, beyond %d", now, snap.OTransID)
		}
	}
}

func TestGeneration_IgnoresForeignSnapshot(t *testing.T) {
	p := pooltest.NewPool(t, "noatime")
	share := pooltest.NewShare(t, p, "a")
	for i := range 3000 {
		pooltest.Must(t, os.WriteFile(filepath.Join(p.Path(), "a", strconv.Itoa(i)), nil, 0o600))
	}
	snap := pooltest.Snapshot(t, p, share, "task")
	pooltest.Must(t, snapshotOf(filepath.Join(p.Path(), "a")))
	now, err := p.Generation(t.Context(), share)
	pooltest.Must(t, err)
	if now > snap.OTransID {
		t.Errorf("generation is %d, the snapshot's otransid %d", now, snap.OTransID)
	}
	pooltest.Must(t, os.Chmod(filepath.Join(p.Path(), "a/1500"), 0o644))
	now, err = p.Generation(t.Context(), share)
	pooltest.Must(t, err)
	if now <= snap.OTransID {
		t.Errorf("after a change generation is %d, the snapshot's otransid %d", now, snap.OTransID)
	}
}

// Commits dominate the cost. The test tolerates a few because the kernel also commits on its own.
func TestGeneration_IdleShareDoesNotCommit(t *testing.T) {
	p := pooltest.NewPool(t, "noatime")
	share := pooltest.NewShare(t, p, "a")
	_, err := p.Generation(t.Context(), share)
	pooltest.Must(t, err)
	before, start := commits(t, p), time.Now()
	const rounds = 20
	for range rounds {
		_, err := p.Generation(t.Context(), share)
		pooltest.Must(t, err)
	}
	t.Logf("Generation takes %v", time.Since(start)/rounds)
	if made := commits(t, p) - before; made >= rounds/2 {
		t.Errorf("%d commits in %d rounds", made, rounds)
	}
}

// commits returns the number of the last transaction of the file system.
func commits(t *testing.T, p *btrfs.Pool) int {
	t.Helper()
	text, err := os.ReadFile("/sys/fs/btrfs/" + p.UUID().String() + "/generation")
	pooltest.Must(t, err)
	n, err := strconv.Atoi(strings.TrimSpace(string(text)))
	pooltest.Must(t, err)
	return n
}

func overwrite(dir string) error { return os.WriteFile(dir+"/file", []byte("changed"), 0o600) }

func writeAfterSync(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(btrfs.SyncFS(f), f.Close(), overwrite(dir))
}

func appendTo(dir string) error {
	f, err := os.OpenFile(dir+"/file", os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString("more")
	return errors.Join(err, f.Close())
}

// writeMapped changes a byte through a memory mapping, without a write system call.
func writeMapped(dir string) error {
	f, err := os.OpenFile(dir+"/file", os.O_RDWR, 0)
	if err != nil {
		return err
	}
	memory, err := unix.Mmap(int(f.Fd()), 0, 4096, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	memory[100] = 1
	return errors.Join(f.Close(), unix.Munmap(memory))
}

// writeInPlace overwrites part of a NOCOW file.
func writeInPlace(dir string) error {
	f, err := os.OpenFile(dir+"/nocow", os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte("changed"), 100)
	return errors.Join(err, f.Close())
}

func punch(dir string) error {
	f, err := os.OpenFile(dir+"/file", os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	err = unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 0, 4096)
	return errors.Join(err, f.Close())
}

func cloneInto(dir string) error {
	src, err := os.Open(dir + "/file")
	if err != nil {
		return err
	}
	dst, err := os.Create(dir + "/clone")
	if err != nil {
		return errors.Join(err, src.Close())
	}
	return errors.Join(btrfs.CloneRange(dst, 0, src, 0, 0), dst.Close(), src.Close())
}

func readBack(dir string) error {
	_, err := os.ReadFile(dir + "/file")
	return err
}

// snapshotOf takes a snapshot as other programs do.
func snapshotOf(dir string) error {
	src, err := os.Open(dir)
	if err != nil {
		return err
	}
	top, err := os.Open(filepath.Dir(dir))
	if err != nil {
		return errors.Join(err, src.Close())
	}
	return errors.Join(btrfs.CreateSnapshot(top, "foreign", src, true), top.Close(), src.Close())
}
