//go:build root

package btrfs_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

// mixedSnapshot snapshots a new share with all file types, many shared extents and partly
// overwritten large extents.
func mixedSnapshot(t *testing.T, p *btrfs.Pool) btrfs.Snapshot {
	t.Helper()
	share := pooltest.NewShare(t, p, "a")
	dir := filepath.Join(p.Path(), "a")
	pooltest.Must(t, btrfstest.Mutate(dir, 5, 400))
	pooltest.Must(t, errors.Join(btrfstest.Fill(dir+"/small", 300, 10, 16_000, 1), btrfstest.Fill(dir+"/big", 2, 3<<20, 5<<20, 2)))
	pooltest.Must(t, writeTextFiles(dir+"/text"))
	for i := range 20 {
		copied, err := os.Create(fmt.Sprintf("%s/copy %d", dir, i))
		pooltest.Must(t, err)
		from := pooltest.OpenDir(t, fmt.Sprintf("%s/small/d0000/f%06d", dir, 3*i))
		pooltest.Must(t, errors.Join(btrfs.CloneRange(copied, 0, from, 0, 0), copied.Close()))
		pooltest.Must(t, randomize(fmt.Sprintf("%s/big/d0000/f%06d", dir, i%2), int64(i)*77_777, 5000))
	}
	return pooltest.Snapshot(t, p, share, "task")
}

// The test corrupts a file's data on disk.
//
//test:full
func TestSend_ReportsUnreadableFile(t *testing.T) {
	for _, mount := range []string{"", "compress-force=zstd"} {
		for _, r := range formats {
			if mount == "" && r.Compressed {
				continue // same as the uncompressed case
			}
			t.Run(fmt.Sprint(mount, r.Version, r.Compressed), func(t *testing.T) { sendCorrupted(t, mount, r) })
		}
	}
}

func sendCorrupted(t *testing.T, mountOptions string, r btrfs.SendRequest) {
	t.Helper()
	image := pooltest.NewImage(t)
	p := pooltest.OpenPool(t, pooltest.Mount(t, image, mountOptions))
	share := pooltest.NewShare(t, p, "a")
	dir := filepath.Join(p.Path(), "a")
	pooltest.Must(t, btrfstest.Fill(dir, 50, 5000, 16_000, 1))
	pooltest.Must(t, os.Mkdir(dir+"/in here", 0o755))
	text := bytes.Repeat([]byte("what will be found on the disk; "), 5000)
	pooltest.Must(t, os.WriteFile(dir+"/in here/corrupt", text, 0o644))
	pooltest.Must(t, btrfstest.Fill(dir+"/more", 50, 5000, 16_000, 2))
	snap := pooltest.Snapshot(t, p, share, "task")
	pooltest.Must(t, p.SyncFS())
	extents, err := btrfstest.Extents(dir + "/in here/corrupt")
	pooltest.Must(t, err)
	corrupt(t, p, image, extents[0])
	pooltest.Must(t, os.WriteFile("/proc/sys/vm/drop_caches", []byte("1"), 0))

	r.Snapshot = snap.UUID
	var stream bytes.Buffer
	_, err = btrfstest.Send(t.Context(), p, &stream, r)
	if err == nil || !strings.Contains(err.Error(), `"in here/corrupt"`) {
		t.Errorf("error is %v, want one that names the file", err)
	}
	pooltest.WantError(t, err, unix.EIO)
	wantUnfinished(t, stream.Bytes())
}

// corrupt overwrites part of an extent in a pool's image.
func corrupt(t *testing.T, p *btrfs.Pool, image string, e btrfstest.Extent) {
	t.Helper()
	at := onDevice(t, p, e.Physical)
	f, err := os.OpenFile(image, os.O_RDWR, 0)
	pooltest.Must(t, err)
	_, err = f.WriteAt([]byte("broken"), at+100)
	pooltest.Must(t, errors.Join(err, f.Sync(), f.Close()))
}

// onDevice maps a logical address to a device offset in a single-device pool.
func onDevice(t *testing.T, p *btrfs.Pool, logical uint64) int64 {
	t.Helper()
	out, err := exec.Command("findmnt", "-no", "SOURCE", p.Path()).Output()
	pooltest.Must(t, err)
	device := strings.TrimSpace(string(out))
	dump, err := exec.Command("btrfs", "inspect-internal", "dump-tree", "-t", "chunk", device).Output()
	pooltest.Must(t, err)
	var begin, length, stripe uint64
	for line := range strings.Lines(string(dump)) {
		line = strings.TrimSpace(line)
		if _, after, found := strings.Cut(line, "CHUNK_ITEM "); found {
			_, _ = fmt.Sscanf(after, "%d)", &begin) // ignore lines without an address
		}
		_, _ = fmt.Sscanf(line, "length %d", &length)
		n, _ := fmt.Sscanf(line, "stripe 0 devid 1 offset %d", &stripe)
		if n == 1 && begin <= logical && logical < begin+length {
			return int64(stripe + logical - begin)
		}
	}
	t.Fatalf("no chunk has address %d:\n%s", logical, dump)
	return 0
}

// wantUnfinished checks that stream consists of complete commands but has no end command.
func wantUnfinished(t *testing.T, stream []byte) {
	t.Helper()
	r := sendstream.NewReader(bytes.NewReader(stream), sendstream.Limits{})
	for {
		var c sendstream.Command
		err := r.Next(&c)
		var early *sendstream.Error
		if errors.As(err, &early) && early.Rule == "stream ends early" && r.Offset() == int64(len(stream)) {
			return
		}
		if err != nil {
			t.Errorf("%v after byte %d of %d", err, r.Offset(), len(stream))
			return
		}
		if c.Type == sendstream.CmdEnd {
			t.Error("the stream has an end")
		}
	}
}

//test:full
func TestEstimate_MixedFullStream(t *testing.T) {
	for _, mount := range []string{"", "compress=zstd"} {
		p := pooltest.NewPool(t, mount)
		snap := mixedSnapshot(t, p)
		for _, r := range formats {
			r.Snapshot = snap.UUID
			wantEstimate(t, p, r, -5, 5)
		}
	}
}
