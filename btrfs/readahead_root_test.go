//go:build root

package btrfs_test

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

// The test share exceeds both the file limit and the byte limit of readahead.
const (
	aheadFiles = 800
	aheadBig   = 48 << 20
)

// aheadShare makes a share and a snapshot of it.
func aheadShare(t *testing.T, p *btrfs.Pool) (btrfs.Share, btrfs.Snapshot) {
	t.Helper()
	share := pooltest.NewShare(t, p, "a")
	dir := filepath.Join(p.Path(), "a")
	pooltest.Must(t, btrfstest.Fill(dir+"/small", aheadFiles, 8<<10, 8<<10, 1))
	pooltest.Must(t, btrfstest.Fill(dir+"/big", 1, aheadBig, aheadBig, 2))
	return share, pooltest.Snapshot(t, p, share, "task")
}

// aheadIncrement returns an incremental request for the whole test share, with an empty parent.
func aheadIncrement(t *testing.T, p *btrfs.Pool) (btrfs.SendRequest, btrfs.Snapshot) {
	t.Helper()
	share := pooltest.NewShare(t, p, "a")
	parent := pooltest.Snapshot(t, p, share, "task")
	dir := filepath.Join(p.Path(), "a")
	pooltest.Must(t, btrfstest.Fill(dir+"/small", aheadFiles, 8<<10, 8<<10, 1))
	pooltest.Must(t, btrfstest.Fill(dir+"/big", 1, aheadBig, aheadBig, 2))
	snap := pooltest.Snapshot(t, p, share, "task")
	return btrfs.SendRequest{Snapshot: snap.UUID, Parent: parent.UUID}, snap
}

func snapshotPath(p *btrfs.Pool, s btrfs.Snapshot) string {
	return filepath.Join(p.Path(), s.Path())
}

// cachedBytes returns how many bytes of the files below dir are in the page cache.
func cachedBytes(t *testing.T, dir string) int64 {
	t.Helper()
	var pages int
	pooltest.Must(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		n, err := cachedPages(path)
		pages += n
		return err
	}))
	return int64(pages) * int64(os.Getpagesize())
}

// cachedPages asks mincore(2), as Linux 6.1 does not have cachestat(2).
func cachedPages(path string) (int, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close() //nolint:errcheck // opened for reading
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return 0, err
	}
	mapped, err := unix.Mmap(int(f.Fd()), 0, int(info.Size()), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return 0, err
	}
	defer unix.Munmap(mapped) //nolint:errcheck // it cannot fail
	cached := make([]byte, (len(mapped)+os.Getpagesize()-1)/os.Getpagesize())
	_, _, errno := unix.Syscall(unix.SYS_MINCORE,
		uintptr(unsafe.Pointer(&mapped[0])), uintptr(len(mapped)), uintptr(unsafe.Pointer(&cached[0])))
	if errno != 0 {
		return 0, errno
	}
	n := 0
	for _, c := range cached {
		n += int(c & 1)
	}
	return n, nil
}

// maxLeftCached limits the bytes that a finished send may leave in the page cache. Pages from the
// kernel's own readahead and reads in flight cannot be evicted, and a busy disk has more of those.
const maxLeftCached = 4 << 20

//test:full
func TestReadahead_PrefetchesAndEvicts(t *testing.T) {
	p := pooltest.NewPool(t, "")
	request, snap := aheadIncrement(t, p)
	dir := snapshotPath(p, snap)
	open := count(t, "/proc/self/fd")
	var ahead, peak int64
	writes := 0
	w := writerFunc(func(b []byte) (int, error) {
		if writes == 0 {
			ahead = waitForPages(t, dir, 3<<20)
		}
		if writes++; writes%32 == 0 {
			peak = max(peak, cachedBytes(t, dir))
		}
		return len(b), nil
	})
	_, err := btrfstest.Send(t.Context(), p, w, request)
	pooltest.Must(t, err)
	// Without prefetching, the kernel reads only until the pipe is full and evicts each file.
	if ahead < 3<<20 {
		t.Errorf("%d bytes were read ahead", ahead)
	}
	if limit := int64(36 << 20); peak == 0 || peak > limit {
		t.Errorf("up to %d bytes were in the page cache, of at most %d", peak, limit)
	}
	if left := cachedBytes(t, dir); left > maxLeftCached {
		t.Errorf("%d bytes were left in the page cache", left)
	}
	if now := count(t, "/proc/self/fd"); now > open {
		t.Errorf("open files grew from %d to %d", open, now)
	}
}

// waitForPages waits up to a minute for want bytes to be cached, and returns the amount cached.
func waitForPages(t *testing.T, dir string, want int64) int64 {
	t.Helper()
	for range 3000 {
		if got := cachedBytes(t, dir); got >= want {
			return got
		}
		time.Sleep(20 * time.Millisecond)
	}
	return cachedBytes(t, dir)
}

func TestReadahead_EvictsAfterFailure(t *testing.T) {
	p := pooltest.NewPool(t, "")
	request, snap := aheadIncrement(t, p)
	full, writes := errors.New("full"), 0
	w := writerFunc(func(b []byte) (int, error) {
		if writes++; writes < 20 {
			return len(b), nil
		}
		return 0, full
	})
	_, err := btrfstest.Send(t.Context(), p, w, request)
	pooltest.WantError(t, err, full)
	// Reads that were in flight may stay cached.
	if left := cachedBytes(t, snapshotPath(p, snap)); left > 8<<20 {
		t.Errorf("%d bytes were left in the page cache", left)
	}
}

// The stream has new, renamed and cloned files, and scattered writes to existing files, for which
// it carries no inode number.
//
//test:full
func TestReadahead_StreamMatchesBtrfsProgs(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share, first := aheadShare(t, p)
	dir := filepath.Join(p.Path(), "a")
	pooltest.Scatter(t, filepath.Join(dir, "big/d0000/f000000"), aheadBig)
	pooltest.Must(t, btrfstest.Fill(dir+"/small", aheadFiles-100, 4<<10, 20<<10, 3))
	pooltest.Must(t, btrfstest.Fill(dir+"/new", 100, 4<<10, 20<<10, 4))
	pooltest.Must(t, os.Rename(dir+"/small/d0001", dir+"/renamed"))
	pooltest.Run(t, "cp", "--reflink=always", dir+"/big/d0000/f000000", dir+"/clone")
	second := pooltest.Snapshot(t, p, share, "task")

	file := filepath.Join(t.TempDir(), "stream")
	pooltest.Run(t, "btrfs", "send", "-q", "--proto", "2", "-p", snapshotPath(p, first), "-f", file, snapshotPath(p, second))
	want, err := os.ReadFile(file)
	pooltest.Must(t, err)
	got, _ := pooltest.Send(t, p, btrfs.SendRequest{Snapshot: second.UUID, Parent: first.UUID, Version: 2})
	if !bytes.Equal(got, want) {
		t.Errorf("%d bytes differ from the %d of btrfs-progs", len(got), len(want))
	}
	if left := cachedBytes(t, snapshotPath(p, second)); left > maxLeftCached {
		t.Errorf("%d bytes were left in the page cache", left)
	}
}

// Running out of file descriptors stops readahead but not the send.
//
//test:full
func TestReadahead_FailureDoesNotStopSend(t *testing.T) {
	p := pooltest.NewPool(t, "")
	request, _ := aheadIncrement(t, p)
	want, _ := pooltest.Send(t, p, request)
	var old unix.Rlimit
	pooltest.Must(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &old))
	t.Cleanup(func() { pooltest.Must(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &old)) })
	few := unix.Rlimit{Cur: uint64(count(t, "/proc/self/fd")) + 40, Max: old.Max}
	pooltest.Must(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &few))
	got, _ := pooltest.Send(t, p, request)
	if !bytes.Equal(got, want) {
		t.Error("the stream differs without readahead")
	}
}
