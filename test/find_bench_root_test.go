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
// changes one. Each sample restarts both daemons, searches and repeats the search. The two sizes take turns.
func BenchmarkFileFind(b *testing.B) {
	const samples = 9
	labs := []*fileLab{newFindLab(b, 20), newFindLab(b, 200)}
	for _, scope := range []struct{ name, dir string }{{"unchanged", "photos/still"}, {"whole", "photos"}} {
		var first, again [2][]time.Duration
		for range samples {
			for i, f := range labs {
				f.restart()
				first[i] = append(first[i], f.findCPU(scope.dir))
				again[i] = append(again[i], f.findCPU(scope.dir))
			}
		}
		reportFindCosts(b, scope.name+"-first", first[0], first[1])
		reportFindCosts(b, scope.name+"-again", again[0], again[1])
	}
	b.ReportMetric(0, "ns/op")
}

func reportFindCosts(b *testing.B, name string, small, large []time.Duration) {
	b.Helper()
	median := func(samples []time.Duration) float64 {
		return slices.Sorted(slices.Values(samples))[len(samples)/2].Seconds() * 1e3
	}
	b.Logf("%-16s %6.1f ms with 20 snapshots, %6.1f ms with 200 (medians of %d)", name, median(small), median(large), len(small))
	b.ReportMetric(median(large)/median(small), name+"-ratio")
}

func newFindLab(b *testing.B, snapshots int) *fileLab {
	b.Helper()
	f := newFileLab(b, poolSize)
	f.commit(`mkdir still busy; seq -f still/file%g 10000 | xargs touch; seq -f busy/file%g 10000 | xargs touch`)
	for n := 1; n < snapshots; n++ {
		f.shell(fmt.Sprintf(`rm busy/file%d; echo >busy/file%d; touch busy/new%d`, n*41, n*41+1, n))
		f.a.must("task", "run", "photos-nas-b", "--wait")
	}
	f.awaitPruned()
	return f
}

// restart empties the caches of both daemons, and waits until they are connected and at rest.
func (f *fileLab) restart() {
	f.tb.Helper()
	f.b.upgrade()
	f.a.upgrade()
	f.a.eventually(patience, "the target answers", func() bool {
		_, err := control.Call(f.tb.Context(), f.a.client, control.RoutePing, control.ApplianceRequest{Appliance: "nas-b"})
		return err == nil
	})
	f.a.eventually(patience, "the daemons rest", func() bool {
		before := f.daemonCPU()
		time.Sleep(200 * time.Millisecond)
		return f.daemonCPU()-before < time.Millisecond
	})
}

// findCPU returns the CPU time of a search.
func (f *fileLab) findCPU(dir string) time.Duration {
	f.tb.Helper()
	before := f.daemonCPU()
	out, warnings, code := f.a.run("file", "find", dir, "file410")
	used := f.daemonCPU() - before
	if code != 0 || warnings != "" || !strings.Contains(out, "file410\t") {
		f.tb.Fatalf("the search exited with %d:\n%s%s", code, out, warnings)
	}
	return used
}

// daemonCPU returns the CPU time that both daemons have used.
func (f *fileLab) daemonCPU() time.Duration {
	f.tb.Helper()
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
