package btrfstest

import (
	"cmp"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/image"
	"btrmesh/test/support/testimage"
)

// keep is declared here because a flag can be registered only once, and every test with a real pool
// uses NewPool.
var keep = flag.Bool("keep", false, "keep the pool images of failed tests")

// PoolOptions configures NewPool. The zero value suits most tests.
type PoolOptions struct {
	Size  int64  // size of the sparse image in bytes; default 2 GiB
	Label string // default "test"
	Mount string // mount(8) options, such as "compress=zstd"
}

// NewPool creates an empty btrfs image, mounts it on a loop device and opens it. Each call creates
// a separate pool. Test cleanup closes, unmounts, detaches and deletes it. With -keep, a failed
// test's image is saved in the temporary directory and its path is logged.
//
// NewPool needs root, loop devices and kernel support for btrfs. Without them the test fails; it is
// never skipped.
func NewPool(tb testing.TB, o PoolOptions) *btrfs.Pool {
	tb.Helper()
	dir := tb.TempDir()
	file, mount := filepath.Join(dir, "image"), filepath.Join(dir, "pool")
	if err := testimage.Create(tb, file, cmp.Or(o.Size, 2<<30), cmp.Or(o.Label, "test")); err != nil {
		tb.Fatal(err)
	}
	if err := os.Mkdir(mount, 0o755); err != nil {
		tb.Fatal(err)
	}
	mounted, err := image.Mount(file, mount, o.Mount)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := mounted.Close(); err != nil {
			tb.Error(err)
		}
		keepImage(tb, file)
	})
	return openPool(tb, mount)
}

func openPool(tb testing.TB, path string) *btrfs.Pool {
	tb.Helper()
	pool, err := btrfs.OpenPool(path)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := pool.Close(); err != nil {
			tb.Error(err)
		}
	})
	return pool
}

// WantDetached waits until no loop device is backed by a file whose path contains part, and fails
// the test after a minute. A process that scans all devices, such as another test's mkfs.btrfs, can
// briefly delay detaching.
func WantDetached(tb testing.TB, part string) {
	tb.Helper()
	var left []string
	for end := time.Now().Add(time.Minute); time.Now().Before(end); <-time.After(20 * time.Millisecond) {
		loops, err := filepath.Glob("/sys/block/loop*/loop/backing_file")
		if err != nil {
			tb.Fatal(err)
		}
		left = nil
		for _, path := range loops {
			if file, err := os.ReadFile(path); err == nil && strings.Contains(string(file), part) {
				left = append(left, string(file))
			}
		}
		if left == nil {
			return
		}
	}
	tb.Errorf("still attached: %q", left)
}

// keepImage saves a failed test's image outside the test's directory if -keep is set.
func keepImage(tb testing.TB, file string) {
	tb.Helper()
	if !*keep || !tb.Failed() {
		return
	}
	name := strings.ReplaceAll(tb.Name(), "/", "-") + "-" + filepath.Base(filepath.Dir(file)) + ".btrfs"
	kept := filepath.Join(os.TempDir(), name)
	if err := os.Link(file, kept); err != nil {
		tb.Errorf("image not kept: %v", err)
		return
	}
	tb.Logf("image kept: %s", kept)
}
