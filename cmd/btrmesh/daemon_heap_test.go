package main

import (
	"math"
	"runtime"
	"runtime/debug"
	"testing"
)

func TestLimitHeapGrowth_FollowsTheLiveHeap(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	limitBefore := debug.SetMemoryLimit(-1)
	t.Cleanup(func() { debug.SetMemoryLimit(limitBefore) })
	before := debug.SetGCPercent(smallHeapPercent)
	t.Cleanup(func() { debug.SetGCPercent(before) })
	want := func(percent, limit uint64) {
		t.Helper()
		for range 1000 { // the adjustment follows a collection asynchronously
			runtime.GC()
			if readGCMetric("/gc/gogc:percent") == percent && readGCMetric("/gc/gomemlimit:bytes") == limit {
				return
			}
		}
		t.Fatalf("the heap may grow by %d%% up to %d bytes, want %d%% up to %d",
			readGCMetric("/gc/gogc:percent"), readGCMetric("/gc/gomemlimit:bytes"), percent, limit)
	}
	limitHeapGrowth(t.Context())
	buffer := make([]byte, largeHeapBytes)
	want(largeHeapPercent, memoryLimit)
	more := make([]byte, hugeHeapBytes)
	want(hugeHeapPercent, memoryLimit)
	beyond := make([]byte, memoryLimit-hugeHeapBytes)
	want(hugeHeapPercent, math.MaxInt64)
	runtime.KeepAlive(beyond)
	runtime.KeepAlive(more)
	runtime.KeepAlive(buffer)
	want(smallHeapPercent, memoryLimit)
}
