package main

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestLimitHeapGrowth_FollowsTheLiveHeap(t *testing.T) {
	t.Setenv("GOGC", "")
	before := debug.SetGCPercent(smallHeapPercent)
	t.Cleanup(func() { debug.SetGCPercent(before) })
	wantPercent := func(want uint64) {
		t.Helper()
		for range 1000 { // the adjustment follows a collection asynchronously
			runtime.GC()
			if readGCMetric("/gc/gogc:percent") == want {
				return
			}
		}
		t.Fatalf("the heap may grow by %d%%, want %d%%", readGCMetric("/gc/gogc:percent"), want)
	}
	limitHeapGrowth(t.Context())
	buffer := make([]byte, largeHeapBytes)
	wantPercent(largeHeapPercent)
	more := make([]byte, hugeHeapBytes)
	wantPercent(hugeHeapPercent)
	runtime.KeepAlive(more)
	runtime.KeepAlive(buffer)
	wantPercent(smallHeapPercent)
}
