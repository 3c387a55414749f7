package main

import (
	"context"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// By default, Go lets the heap double between collections. A large heap here consists mostly of pack and transfer buffers,
// which cost little to scan, so collecting sooner saves much memory for little time. A memory limit also returns free
// pages at once. It ends when the live heap exceeds it, because it would then keep the collector busy.
const (
	largeHeapBytes   = 80 << 20
	smallHeapPercent = 100
	largeHeapPercent = 40

	hugeHeapBytes   = 160 << 20 // of several runs to vaults
	hugeHeapPercent = 15

	// memoryLimit has room for a full memory.Budget. With the program's code, it stays below 400 MiB.
	memoryLimit = 320 << 20
)

// limitHeapGrowth adjusts the collector's target after each collection, until ctx is done. GOGC and GOMEMLIMIT take precedence.
func limitHeapGrowth(ctx context.Context) {
	if ctx.Err() != nil || os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	percent := smallHeapPercent
	live := readGCMetric("/gc/heap/live:bytes")
	switch {
	case live >= hugeHeapBytes:
		percent = hugeHeapPercent
	case live >= largeHeapBytes:
		percent = largeHeapPercent
	}
	if readGCMetric("/gc/gogc:percent") != uint64(percent) { // a change stops all goroutines briefly
		debug.SetGCPercent(percent)
	}
	limit := int64(memoryLimit)
	if live >= memoryLimit {
		limit = math.MaxInt64
	}
	if readGCMetric("/gc/gomemlimit:bytes") != uint64(limit) {
		debug.SetMemoryLimit(limit)
	}
	garbage := new(*byte) // holds a pointer, so that it shares its allocation with no live object
	runtime.AddCleanup(garbage, limitHeapGrowth, ctx)
}

func readGCMetric(name string) uint64 {
	samples := []metrics.Sample{{Name: name}}
	metrics.Read(samples)
	return samples[0].Value.Uint64()
}
