//go:build !race

// This test reads 100,000 files. TestDirectories_OrderAndResume takes the same path under the race detector.

package digest_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

//test:full
func TestDirectories_BoundedMemory(t *testing.T) {
	dir := t.TempDir()
	const files = 100_000
	for i := range files {
		must(t, unix.Mknod(fmt.Sprintf("%s/a name that is about as long as names of mails are %d", dir, i),
			unix.S_IFREG|0o600, 0))
	}
	inUse := func() int64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before, peak := inUse(), int64(0)
	tree, done := open(t, dir, 0), make(chan struct{})
	go func() {
		defer close(done)
		all(t, tree, ".")
	}()
	for running := true; running; {
		select {
		case <-done:
			running = false
		case <-time.After(20 * time.Millisecond):
		}
		peak = max(peak, inUse()-before)
	}
	if peak > 12<<20 {
		t.Errorf("%d KiB in use for %d files", peak>>10, files)
	}
	t.Logf("peak heap growth: %d KiB", peak>>10)
}
