package meshtest

import (
	"os"
	"runtime"
	"runtime/debug"
	"testing"

	"btrmesh/vault/backend"
)

// Main runs the tests of a package with a tuned runtime. Every node allocates megabytes of buffers and lives only briefly, so the default
// setting would collect garbage most of the time.
func Main(m *testing.M) {
	if backend.IsInMemory(os.TempDir()) { // vaults are refused there
		if err := os.Setenv("TMPDIR", "/var/tmp"); err != nil {
			panic(err)
		}
	}
	debug.SetGCPercent(300)
	done := make(chan struct{})
	defer close(done)
	go holdStack(256, done)
	m.Run()
}

// holdStack occupies depth stack frames of 32 KiB until done is closed. A new goroutine gets a stack of the average
// size, so this spares the goroutines of millions of queries the cost of growing theirs several times.
func holdStack(depth int, done <-chan struct{}) {
	var frame [32 << 10]byte
	if depth > 1 {
		holdStack(depth-1, done)
	}
	<-done
	runtime.KeepAlive(&frame)
}
