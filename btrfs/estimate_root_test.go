//go:build root

package btrfs_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

// estimateError returns the error of the estimate as a percentage of the actual stream size.
func estimateError(t *testing.T, p *btrfs.Pool, r btrfs.SendRequest) (percent float64, estimate, actual int64) {
	t.Helper()
	estimate, err := btrfstest.Estimate(t.Context(), p, r)
	pooltest.Must(t, err)
	stats, err := btrfstest.Send(t.Context(), p, io.Discard, r)
	pooltest.Must(t, err)
	return 100 * float64(estimate-stats.Bytes) / float64(stats.Bytes), estimate, stats.Bytes
}

func wantEstimate(t *testing.T, p *btrfs.Pool, r btrfs.SendRequest, low, high float64) {
	t.Helper()
	percent, estimate, actual := estimateError(t, p, r)
	t.Logf("version %d, compressed %v: estimated %d, sent %d: %+.2f %%",
		r.Version, r.Compressed, estimate, actual, percent)
	if percent < low || percent > high {
		t.Errorf("estimated %d bytes, sent %d: %+.2f %%, want %+.1f to %+.1f", estimate, actual, percent, low, high)
	}
}

// formats lists the stream formats that two appliances can negotiate.
var formats = []btrfs.SendRequest{{Version: 1}, {Version: 2}, {Version: 2, Compressed: true}}

//test:full
func TestEstimate_FullStream(t *testing.T) {
	for name, make := range map[string]func(dir string) error{
		"small files": func(dir string) error { return btrfstest.Fill(dir, 3000, 100, 16_000, 1) },
		"tiny files":  func(dir string) error { return btrfstest.Fill(dir, 3000, 0, 300, 1) },
		"big files":   func(dir string) error { return btrfstest.Fill(dir, 3, 10<<20, 30<<20, 1) },
		"text":        writeTextFiles,
		"mixed files": writeMixedFiles,
	} {
		t.Run(name, func(t *testing.T) {
			p := pooltest.NewPool(t, "compress=zstd")
			share := pooltest.NewShare(t, p, "a")
			pooltest.Must(t, make(filepath.Join(p.Path(), "a")))
			snap := pooltest.Snapshot(t, p, share, "task")
			for _, r := range formats {
				r.Snapshot = snap.UUID
				tolerance := 5.0
				if name == "tiny files" { // paths dominate the stream
					tolerance = 50
				}
				wantEstimate(t, p, r, -tolerance, tolerance)
			}
		})
	}
}

// writeTextFiles creates compressible files.
func TestContentBytes_CountsCompressedDataInFull(t *testing.T) {
	p := pooltest.NewPool(t, "compress=zstd")
	share := pooltest.NewShare(t, p, "a")
	text := []byte(strings.Repeat("compressible\n", 100_000))
	var parent btrfs.UUID
	for _, name := range []string{"first", "second"} {
		pooltest.Must(t, os.WriteFile(filepath.Join(p.Path(), "a", name), text, 0o644))
		snap := pooltest.Snapshot(t, p, share, "task")
		got, err := p.ContentBytes(t.Context(), share, parent)
		if err != nil || got != int64(len(text)) {
			t.Errorf("%s file: got %d bytes (%v), want %d", name, got, err, len(text))
		}
		parent = snap.UUID
	}
}

func writeTextFiles(dir string) error {
	for i := range 500 {
		sub := fmt.Sprintf("%s/some directory/%d", dir, i%9)
		data := []byte(strings.Repeat(fmt.Sprint("line ", i, "\n"), i*i/10))
		err := os.MkdirAll(sub, 0o755)
		if err := errors.Join(err, os.WriteFile(fmt.Sprintf("%s/file-%d", sub, i), data, 0o644)); err != nil {
			return err
		}
	}
	return nil
}

// writeMixedFiles creates regular and sparse files, links, FIFOs and extended attributes.
func writeMixedFiles(dir string) error {
	err := btrfstest.Fill(dir, 500, 1000, 50_000, 1)
	for i := range 200 {
		at := func(kind string) string { return fmt.Sprintf("%s/%s-%d", dir, kind, i) }
		err = errors.Join(err, os.WriteFile(at("file"), make([]byte, 5000+i), 0o644))
		err = errors.Join(err, os.Symlink(strings.Repeat("to/", i+1), at("link")), unix.Mkfifo(at("fifo"), 0o600))
		err = errors.Join(err, os.Link(at("file"), at("hard link of a longer name")),
			unix.Setxattr(at("file"), "user.mime", []byte("text/plain"), 0))
		err = errors.Join(err, writeSparseFile(at("hollow")))
	}
	return err
}

// writeSparseFile creates a file with a hole and with preallocated space before and after its end.
func writeSparseFile(path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte("start"), 0)
	_, err2 := f.WriteAt([]byte("end"), 1<<20)
	err = errors.Join(err, err2, unix.Fallocate(int(f.Fd()), 0, 64<<10, 64<<10))
	return errors.Join(err, unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, 2<<20, 1<<20), f.Close())
}

func TestEstimate_CountsSharedExtentsOnce(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	dir := filepath.Join(p.Path(), "a")
	pooltest.Must(t, btrfstest.Fill(dir, 1, 20<<20, 20<<20, 1))
	files, err := filepath.Glob(dir + "/d*/f*")
	pooltest.Must(t, err)
	first := pooltest.Snapshot(t, p, share, "task")
	for i := range 5 {
		copied, err := os.Create(fmt.Sprintf("%s/copy-%d", dir, i))
		pooltest.Must(t, err)
		pooltest.Must(t, btrfs.CloneRange(copied, 0, pooltest.OpenDir(t, files[0]), 0, 0))
		pooltest.Must(t, copied.Close())
	}
	second := pooltest.Snapshot(t, p, share, "task")
	wantEstimate(t, p, btrfs.SendRequest{Snapshot: second.UUID}, -5, 5)
	estimate, err := btrfstest.Estimate(t.Context(), p, btrfs.SendRequest{Snapshot: second.UUID, Parent: first.UUID})
	pooltest.Must(t, err)
	if estimate > 100_000 {
		t.Errorf("estimated %d bytes for five clones", estimate)
	}
}

func TestEstimate_IncrementalStream(t *testing.T) {
	p := pooltest.NewPool(t, "compress=zstd")
	share := pooltest.NewShare(t, p, "a")
	dir := filepath.Join(p.Path(), "a")
	pooltest.Must(t, errors.Join(btrfstest.Fill(dir, 2000, 1000, 16_000, 1), writeMixedFiles(dir)))
	parent := pooltest.Snapshot(t, p, share, "task")
	for _, c := range []struct {
		name      string
		change    func() error
		low, high float64
	}{
		{"new files", func() error { return btrfstest.Fill(dir+"/more", 300, 1000, 16_000, 2) }, -5, 5},
		{"one block in a file", func() error { return randomize(dir+"/file-1", 0, 4096) }, -5, 15},
		{"appended", func() error { return randomize(dir+"/file-2", 5002, 100_000) }, -2, 10},
		{"rewritten file", func() error { return randomize(dir+"/file-3", 0, 200_000) }, -2, 10},
	} {
		pooltest.Must(t, c.change())
		snap := pooltest.Snapshot(t, p, share, "task")
		for _, r := range formats {
			r.Snapshot, r.Parent = snap.UUID, parent.UUID
			t.Run(c.name, func(t *testing.T) { wantEstimate(t, p, r, c.low, c.high) })
		}
		parent = snap
	}
}

func randomize(path string, at int64, size int) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(size)}).Read(data)
	_, err = f.WriteAt(data, at)
	return errors.Join(err, f.Close())
}

func TestEstimate_IgnoresDeletions(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	dir := filepath.Join(p.Path(), "a")
	pooltest.Must(t, btrfstest.Fill(dir, 2000, 100, 1000, 1))
	first := pooltest.Snapshot(t, p, share, "task")
	pooltest.Must(t, os.RemoveAll(dir+"/d0000"))
	second := pooltest.Snapshot(t, p, share, "task")
	wantEstimate(t, p, btrfs.SendRequest{Snapshot: second.UUID, Parent: first.UUID}, -100, 0)
}

func TestEstimate_Canceled(t *testing.T) {
	p := pooltest.NewPool(t, "")
	first, _ := history(t, p)
	stop := errors.New("stop")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(stop)
	_, err := btrfstest.Estimate(ctx, p, btrfs.SendRequest{Snapshot: first.UUID})
	pooltest.WantError(t, err, stop)
}
