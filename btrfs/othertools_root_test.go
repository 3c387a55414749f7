//go:build root

package btrfs_test

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

func TestShares_IgnoreSnapshotsOfOtherTools(t *testing.T) {
	p := pooltest.NewPool(t, "")
	home := pooltest.NewShare(t, p, "home")
	pooltest.NewShare(t, p, "home/.snapshots")
	pooltest.NewShare(t, p, "home/vm")
	for at, readOnly := range map[string]bool{
		"home/.snapshots/1/snapshot":                 true,
		"home/.snapshots/2/snapshot":                 false,
		"home/_btrbk/home.20260101":                  true,
		"btrbk_snapshots/home.20260101":              true,
		"mixed/home.20260101":                        true,
		"timeshift-btrfs/snapshots/2026-01-01/@home": false,
	} {
		dir, name := filepath.Split(filepath.Join(p.Path(), at))
		pooltest.Must(t, os.MkdirAll(dir, 0o755))
		pooltest.Must(t, btrfs.CreateSnapshot(pooltest.OpenDir(t, dir), name, pooltest.OpenDir(t, home.Path), readOnly))
	}
	pooltest.Must(t, overwrite(p.Path()+"/mixed"))
	pooltest.Must(t, overwrite(p.Path()+"/timeshift-btrfs"))

	shares, err := p.Shares(t.Context())
	pooltest.Must(t, err)
	home, err = p.Share(t.Context(), "home")
	pooltest.Must(t, err)
	want := []string{"vm"}
	if len(shares) != 3 || !shares[0].Top || !slices.Equal(shares[1].Nested, want) || !slices.Equal(home.Nested, want) {
		t.Errorf("Shares() = %+v and Share() = %+v, want only the top, which has mixed, home and home/vm", shares, home)
	}
	if got := btrfs.Folders(p.Path()); !slices.Equal(got, []string{"mixed"}) {
		t.Errorf("Folders() = %q, want only mixed", got)
	}
}

func TestSend_WaitsForDeduplication(t *testing.T) {
	const size = 16 << 20
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "share")
	for _, dir := range []string{p.Path(), share.Path} {
		file, err := os.Create(dir + "/file")
		pooltest.Must(t, err)
		for at := int64(4096); at < size; at += 8192 { // many extents make deduplication slow
			_, err := file.WriteAt(make([]byte, 4096), at)
			pooltest.Must(t, err)
		}
		pooltest.Must(t, file.Close())
	}
	parent, snap := pooltest.Snapshot(t, p, share, "task"), pooltest.Snapshot(t, p, share, "task")
	from, to := pooltest.OpenDir(t, p.Path()+"/file"), pooltest.OpenDir(t, snapshotPath(p, parent)+"/file")
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range 10 {
			wantNil(t, unix.IoctlFileDedupeRange(int(from.Fd()), &unix.FileDedupeRange{
				Src_length: size, Info: []unix.FileDedupeRangeInfo{{Dest_fd: int64(to.Fd())}},
			}))
		}
	}()
	for {
		_, err := btrfstest.Send(t.Context(), p, io.Discard, btrfs.SendRequest{Snapshot: snap.UUID, Parent: parent.UUID})
		wantNil(t, err)
		select {
		case <-done:
			return
		case <-time.After(10 * time.Millisecond): // a running send excludes deduplication
		}
	}
}

func TestPool_DistinguishesClonedDisk(t *testing.T) {
	p := btrfstest.NewPool(t, btrfstest.PoolOptions{})
	pooltest.NewShare(t, p, "share")
	clone := pooltest.OpenPool(t, btrfstest.MountClone(t, p))
	if a, b := btrfs.MountAt(p.Path()), btrfs.MountAt(clone.Path()); a.Duplicate || !b.Duplicate || a.UUID != b.UUID {
		t.Errorf("original is %+v, clone is %+v", a, b)
	}
	_, err := p.Share(t.Context(), clone.Path()+"/share")
	pooltest.WantError(t, err, fs.ErrNotExist)

	const size = 4 << 20
	before, err := clone.Space()
	pooltest.Must(t, err)
	pooltest.Must(t, os.WriteFile(clone.Path()+"/pending", make([]byte, size), 0o600))
	after, err := clone.Space()
	pooltest.Must(t, err)
	if after.Free > before.Free-size/2 {
		t.Errorf("free space went from %d to %d after writing %d bytes", before.Free, after.Free, size)
	}
}
