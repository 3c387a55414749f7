package main

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// By default, Go lets the heap double between collections. A large heap here consists mostly of pack and transfer buffers,
// which cost little to scan, so collecting sooner saves much memory for little time. A fixed memory limit would instead
// keep the collector busy whenever concurrent runs need more.
const (
	largeHeapBytes   = 80 << 20
	smallHeapPercent = 100
	largeHeapPercent = 40

	hugeHeapBytes   = 160 << 20 // of several runs to vaults
	hugeHeapPercent = 15
)

// limitHeapGrowth adjusts the collector's target after each collection, until ctx is done. GOGC takes precedence.
func limitHeapGrowth(ctx context.Context) {
	if ctx.Err() != nil || os.Getenv("GOGC") != "" {
		return
	}
	percent := smallHeapPercent
	switch live := readGCMetric("/gc/heap/live:bytes"); {
	case live >= hugeHeapBytes:
		percent = hugeHeapPercent
	case live >= largeHeapBytes:
		percent = largeHeapPercent
	}
	if readGCMetric("/gc/gogc:percent") != uint64(percent) { // a change stops all goroutines briefly
		debug.SetGCPercent(percent)
	}
	garbage := new(*byte) // holds a pointer, so that it shares its allocation with no live object
	runtime.AddCleanup(garbage, limitHeapGrowth, ctx)
}

func readGCMetric(name string) uint64 {
	samples := []metrics.Sample{{Name: name}}
	metrics.Read(samples)
	return samples[0].Value.Uint64()
}
