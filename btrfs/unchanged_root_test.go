//go:build root

package btrfs_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

func wantChanged(t *testing.T, p *btrfs.Pool, share btrfs.Share, since btrfs.Snapshot, want bool) {
	t.Helper()
	now, err := p.Generation(t.Context(), share)
	pooltest.Must(t, err)
	if got := now > since.OTransID; got != want {
		t.Errorf("changed since transaction %d = %v, want %v", since.OTransID, got, want)
	}
}

// access reads a file until the kernel has recorded a new access time.
func access(tb testing.TB, path string) {
	tb.Helper()
	var before, after unix.Stat_t
	err := unix.Stat(path, &before)
	for after = before; err == nil && after.Atim == before.Atim; {
		if _, err = os.ReadFile(path); err == nil {
			err = unix.Stat(path, &after)
		}
	}
	if err != nil {
		tb.Fatal(err)
	}
}

func TestGeneration_IgnoresOnlyAccessTimes(t *testing.T) {
	all := changes()
	all["attribute removed"] = change{do: func(dir string) error { return unix.Removexattr(dir+"/file", "user.old") }, changed: true}
	all["access time set"] = change{do: func(dir string) error { return os.Chtimes(dir+"/file", pooltest.Taken, time.Time{}) }, changed: true}
	for _, options := range []string{"strictatime", "strictatime,lazytime"} {
		p := pooltest.NewPool(t, options)
		pooltest.Must(t, os.WriteFile(p.Path()+"/file", make([]byte, 4096), 0o600))
		for name, c := range all {
			t.Run(options+"/"+name, func(t *testing.T) {
				share, _ := snapshottedShare(t, p, name)
				pooltest.Must(t, unix.Setxattr(share.Path+"/file", "user.old", []byte("x"), 0))
				snap := pooltest.Snapshot(t, p, share, "task")
				access(t, share.Path+"/file")
				wantChanged(t, p, share, snap, false)
				pooltest.Must(t, c.do(share.Path))
				access(t, share.Path+"/nocow")
				wantChanged(t, p, share, snap, c.changed)
			})
		}
	}
}

// Otherwise two tasks would take turns making snapshots of an unchanged share.
func TestGeneration_UnchangedForEveryTask(t *testing.T) {
	p := pooltest.NewPool(t, "strictatime")
	share, outdated := snapshottedShare(t, p, "share")
	for i := range 1000 {
		pooltest.Must(t, os.WriteFile(fmt.Sprint(share.Path, "/", i), []byte("x"), 0o600))
	}
	first := pooltest.Snapshot(t, p, share, "first")
	for i := 0; i < 1000; i += 100 {
		access(t, fmt.Sprint(share.Path, "/", i))
	}
	second := pooltest.Snapshot(t, p, share, "second")
	wantChanged(t, p, share, outdated, true)
	wantChanged(t, p, share, first, false)
	pooltest.Must(t, os.Remove(share.Path+"/550"))
	wantChanged(t, p, share, second, true)
}

func TestGeneration_IdleCheckReadsNoEvictedBlocks(t *testing.T) {
	p := pooltest.NewPool(t, "noatime")
	for i := range 60 { // the kernel never evicts a tree that has only one block
		pooltest.NewShare(t, p, fmt.Sprint("other", i))
	}
	_, snap := snapshottedShare(t, p, "share")
	check := func() string {
		share, err := p.Share(t.Context(), "share")
		pooltest.Must(t, err)
		wantChanged(t, p, share, snap, false)
		health(t, p)
		files, err := filepath.Glob("/sys/fs/btrfs/" + p.UUID().String() + "/devices/*/stat")
		pooltest.Must(t, err)
		stat, err := os.ReadFile(files[0])
		pooltest.Must(t, err)
		return strings.Fields(string(stat))[0]
	}
	// Other programs may scan all block devices, so one quiet round is enough.
	for range 5 {
		check()
		before := check()
		pooltest.Must(t, os.WriteFile("/proc/sys/vm/drop_caches", []byte("1"), 0))
		if check() == before {
			return
		}
	}
	t.Error("every check of an unchanged share read from the disk")
}

func TestIsAsMade_EditWhileClockIsBehind(t *testing.T) {
	p := pooltest.NewPool(t, "")
	_, snap := snapshottedShare(t, p, "share")
	dir := pooltest.OpenDir(t, snapshotPath(p, snap))
	pooltest.Must(t, btrfs.SetReadOnly(dir, false))
	pooltest.Must(t, overwrite(dir.Name()))
	pooltest.Must(t, btrfs.SetReadOnly(dir, true))
	sub := info(t, p, snap.Path())
	sub.OTime = sub.OTime.Add(time.Hour) // as if the clock was set back after the snapshot
	if same, err := btrfs.IsAsMade(dir, sub); same || err != nil {
		t.Errorf("IsAsMade() = %v, %v, want false", same, err)
	}
}

func BenchmarkGeneration_AfterRead(b *testing.B) {
	for _, files := range []int{1000, 50_000} {
		b.Run(fmt.Sprint(files, " files"), func(b *testing.B) {
			check := func(err error) {
				if err != nil {
					b.Fatal(err)
				}
			}
			p := btrfstest.NewPool(b, btrfstest.PoolOptions{Mount: "strictatime"})
			dir, name, err := p.Place("share")
			check(err)
			check(btrfs.CreateSubvolume(dir, name))
			check(dir.Close())
			share, err := p.Share(b.Context(), name)
			check(err)
			for i := range files {
				check(os.WriteFile(fmt.Sprint(share.Path, "/", i), []byte("x"), 0o600))
			}
			snap, err := p.Snapshot(b.Context(), share, "task", pooltest.Taken)
			check(err)
			for i := 0; b.Loop(); i += 97 {
				access(b, fmt.Sprint(share.Path, "/", i%files))
				if now, err := p.Generation(b.Context(), share); err != nil || now > snap.OTransID {
					b.Fatalf("Generation() = %d, %v, want at most %d", now, err, snap.OTransID)
				}
			}
		})
	}
}

// A short btrfs receive ends in the transaction that created the subvolume, and its data reaches the disk later.
func TestIsAsMade_ReceivedInOneTransaction(t *testing.T) {
	p := pooltest.NewPool(t, "")
	pooltest.Must(t, p.SyncFS())
	path := p.Path() + "/received"
	pooltest.Run(t, "btrfs", "subvolume", "create", path)
	dir, err := os.Open(path)
	pooltest.Must(t, err)
	t.Cleanup(func() { pooltest.Must(t, dir.Close()) })
	write := func() {
		time.Sleep(20 * time.Millisecond) // file times advance in ticks
		pooltest.Must(t, os.WriteFile(path+"/data", make([]byte, 1<<20), 0o600))
	}
	wantAsMade := func(want bool) {
		t.Helper()
		pooltest.Must(t, p.SyncFS())
		info, err := btrfs.Info(dir)
		pooltest.Must(t, err)
		if got, err := btrfs.IsAsMade(dir, info); got != want || err != nil {
			t.Errorf("IsAsMade() = %v, %v, want %v", got, err, want)
		}
	}
	write()
	_, err = btrfs.SetReceived(dir, btrfs.UUID{1}, 1, time.Time{})
	pooltest.Must(t, err)
	wantAsMade(true)
	write()
	wantAsMade(false)
}
