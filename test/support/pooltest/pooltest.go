// Package pooltest creates pools, shares and snapshots on real btrfs for the tests of the btrfs packages.
package pooltest

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/image"
	"btrmesh/btrfs/sendstream"
	"btrmesh/test/support/btrfstest"
)

// NewPool mounts a fresh image for one test.
func NewPool(t *testing.T, options string) *btrfs.Pool {
	t.Helper()
	return OpenPool(t, Mount(t, NewImage(t), options))
}

func NewImage(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "image")
	Must(t, image.Create(file, 2<<30, "pool"))
	return file
}

func Mount(t *testing.T, file, options string) string {
	t.Helper()
	m, err := image.Mount(file, t.TempDir(), options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	})
	return m.Path()
}

func OpenPool(t *testing.T, path string) *btrfs.Pool {
	t.Helper()
	p, err := btrfs.OpenPool(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Close() })
	return p
}

func OpenDir(t *testing.T, path string) *os.File {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return f
}

// NewShare creates the subvolume name in p, along with any parent directories.
func NewShare(t *testing.T, p *btrfs.Pool, name string) btrfs.Share {
	t.Helper()
	path := filepath.Join(p.Path(), name)
	Must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	Must(t, btrfs.CreateSubvolume(OpenDir(t, filepath.Dir(path)), filepath.Base(path)))
	s, err := p.Share(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func Must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func WantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("error is %v, want one that wraps %v", err, want)
	}
}

func Run(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(context.WithoutCancel(t.Context()), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
	return string(out)
}

// Scatter rewrites every fourth block of a file.
func Scatter(t *testing.T, path string, size int64) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	Must(t, err)
	block, random := make([]byte, 4096), rand.NewChaCha8([32]byte{5})
	for at := int64(0); at < size; at += 4 * 4096 {
		_, _ = random.Read(block)
		_, err := f.WriteAt(block, at)
		Must(t, err)
	}
	Must(t, errors.Join(f.Sync(), f.Close()))
}

func Send(t *testing.T, p *btrfs.Pool, r btrfs.SendRequest) ([]byte, sendstream.Stats) {
	t.Helper()
	var b bytes.Buffer
	stats, err := btrfstest.Send(t.Context(), p, &b, r)
	Must(t, err)
	if stats.Bytes != int64(b.Len()) {
		t.Errorf("statistics say %d bytes, sent %d", stats.Bytes, b.Len())
	}
	return b.Bytes(), stats
}

var Taken = time.Date(2026, 11, 23, 10, 0, 0, 123_456_789, time.UTC)

func Snapshot(t *testing.T, p *btrfs.Pool, s btrfs.Share, task string) btrfs.Snapshot {
	t.Helper()
	snap, err := p.Snapshot(t.Context(), s, task, Taken)
	Must(t, err)
	return snap
}

// Bind bind-mounts dir on a temporary directory, from which its parent is unreachable.
func Bind(t *testing.T, dir string) string {
	t.Helper()
	to := t.TempDir()
	Must(t, unix.Mount(dir, to, "", unix.MS_BIND, ""))
	t.Cleanup(func() { Must(t, unix.Unmount(to, 0)) })
	return to
}
