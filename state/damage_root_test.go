//go:build root

package state

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/btrfstest"
)

// A byte flipped on the underlying device makes btrfs return EIO.
func TestOpen_DiskReadError(t *testing.T) {
	pool := btrfstest.NewPool(t, btrfstest.PoolOptions{})
	above := filepath.Join(pool.Path(), "btrmesh")
	if err := os.Mkdir(above, 0o700); err != nil {
		t.Fatal(err)
	}
	s := populatedStore(t, above)
	for i := range 100 { // btrfs would inline a small table in its duplicated metadata
		update(t, s, func(tx *Tx) error {
			return tx.PutTask(Task{Name: fmt.Sprintf("task-%d", i), Share: strings.Repeat("x", 200)})
		})
	}
	closed(t, s)
	tables, err := filepath.Glob(filepath.Join(above, "state", "*.sst"))
	if err != nil || len(tables) == 0 {
		t.Fatalf("no table: %v", err)
	}
	last := tables[len(tables)-1]
	btrfstest.Corrupt(t, pool, content(t, last)[5000:6000])
	dropCache(t, last)

	s, m := openWithMirror(t, above)
	defer closed(t, s)
	wantRestored(t, s)
	if len(m.Damage) != 1 || !strings.Contains(m.Damage[0].Error(), "input/output error") || m.Restored.Tasks != 101 {
		t.Errorf("found %v, restored %+v", m.Damage, m.Restored)
	}
}

// dropCache evicts a file from the page cache.
func dropCache(t *testing.T, path string) {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close() //nolint:errcheck // opened for reading
	const dontNeed = 4 // POSIX_FADV_DONTNEED
	if _, _, errno := syscall.Syscall6(syscall.SYS_FADVISE64, file.Fd(), 0, 0, dontNeed, 0, 0); errno != 0 {
		t.Fatal(errno)
	}
}
