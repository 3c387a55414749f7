//go:build root

package test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// BenchmarkFileFind compares the CPU time that both daemons spend on file find with 20 and 200 snapshots on
// the target. The share has 10,000 files that never change and 10,000 of which each snapshot deletes, adds and
// changes one. The first search after a restart has to read those changes; repeated ones remember them.
func BenchmarkFileFind(b *testing.B) {
	f := newFileLab(b, poolSize)
	f.commit(`mkdir still busy; seq -f still/file%g 10000 | xargs touch; seq -f busy/file%g 10000 | xargs touch`)
	taken := 1
	var costs []map[string]float64
	for _, snapshots := range []int{20, 200} {
		for ; taken < snapshots; taken++ {
			f.shell(fmt.Sprintf(`rm busy/file%d; echo >busy/file%d; touch busy/new%d`, taken*41, taken*41+1, taken))
			f.a.must("task", "run", "photos-nas-b", "--wait")
		}
		f.awaitPruned()
		f.b.upgrade() // a restart empties its cache
		f.a.eventually(patience, "the target answers", func() bool {
			_, err := control.Call(b.Context(), f.a.client, control.RouteFileVersions, control.FileRequest{Path: "photos/busy/file41"})
			return err == nil
		})
		cost := map[string]float64{}
		for name, dir := range map[string]string{"unchanged": "photos/still", "whole": "photos"} {
			cost[name+"-first"], cost[name+"-again"] = f.findCPU(dir)
		}
		costs = append(costs, cost)
	}
	for name, large := range costs[1] {
		b.Logf("%-16s %6.1f ms with 20 snapshots, %6.1f ms with 200", name, costs[0][name], large)
		b.ReportMetric(large/costs[0][name], name+"-ratio")
	}
	b.ReportMetric(0, "ns/op")
}

// findCPU returns the CPU time of a search and the median of its repetitions, in milliseconds.
func (f *fileLab) findCPU(dir string) (first, again float64) {
	f.tb.Helper()
	used := func() time.Duration {
		var sum time.Duration
		for _, a := range []*appliance{f.a, f.b} {
			threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", a.cmd.Process.Pid))
			if err != nil || len(threads) == 0 {
				f.tb.Fatalf("found no scheduler statistics: %v", err)
			}
			for _, name := range threads { // the ticks in /proc/PID/stat are too coarse
				sum += time.Duration(number(f.tb, strings.Fields(readText(f.tb, name))[0]))
			}
		}
		return sum
	}
	samples := make([]time.Duration, 10)
	for i := range samples {
		before := used()
		f.a.must("file", "find", dir, "file410")
		samples[i] = used() - before
	}
	slices.Sort(samples[1:])
	return samples[0].Seconds() * 1e3, samples[len(samples)/2].Seconds() * 1e3
}
