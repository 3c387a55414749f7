//go:build root

package restore

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// BenchmarkFileFind compares the CPU time that both daemons spend on file find with 20 and 200 snapshots on
// the target. The share has 10,000 files that never change and 10,000 of which each snapshot deletes, adds and
// changes one. Each sample restarts both daemons, searches and repeats the search. The two sizes take turns.
func BenchmarkFileFind(b *testing.B) {
	const samples = 9
	labs := []*lab.FileLab{newFindLab(b, 20), newFindLab(b, 200)}
	for _, scope := range []struct{ name, dir string }{{"unchanged", "photos/still"}, {"whole", "photos"}} {
		var first, again [2][]time.Duration
		for range samples {
			for i, f := range labs {
				restart(f)
				first[i] = append(first[i], findCPU(f, scope.dir))
				again[i] = append(again[i], findCPU(f, scope.dir))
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

func newFindLab(b *testing.B, snapshots int) *lab.FileLab {
	b.Helper()
	f := lab.NewFileLab(b, lab.PoolSize)
	f.Commit(`mkdir still busy; seq -f still/file%g 10000 | xargs touch; seq -f busy/file%g 10000 | xargs touch`)
	for n := 1; n < snapshots; n++ {
		f.Shell(fmt.Sprintf(`rm busy/file%d; echo >busy/file%d; touch busy/new%d`, n*41, n*41+1, n))
		f.A.Must("task", "run", "photos-nas-b", "--wait")
	}
	awaitPruned(f)
	return f
}

// restart empties the caches of both daemons, and waits until they are connected and at rest.
func restart(f *lab.FileLab) {
	f.Tb.Helper()
	f.B.Upgrade()
	f.A.Upgrade()
	f.A.Eventually(lab.Patience, "the target answers", func() bool {
		_, err := control.Call(f.Tb.Context(), f.A.Client, control.RoutePing, control.ApplianceRequest{Appliance: "nas-b"})
		return err == nil
	})
	f.A.Eventually(lab.Patience, "the daemons rest", func() bool {
		before := daemonCPU(f)
		time.Sleep(200 * time.Millisecond)
		return daemonCPU(f)-before < time.Millisecond
	})
}

// findCPU returns the CPU time of a search.
func findCPU(f *lab.FileLab, dir string) time.Duration {
	f.Tb.Helper()
	before := daemonCPU(f)
	out, warnings, code := f.A.Run("file", "find", "file410", "--in", dir)
	used := daemonCPU(f) - before
	if code != 0 || warnings != "" || !strings.Contains(out, "file410\t") {
		f.Tb.Fatalf("the search exited with %d:\n%s%s", code, out, warnings)
	}
	return used
}

// daemonCPU returns the CPU time that both daemons have used.
func daemonCPU(f *lab.FileLab) time.Duration {
	f.Tb.Helper()
	var sum time.Duration
	for _, a := range []*lab.Appliance{f.A, f.B} {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", a.Process.PID()))
		if err != nil || len(threads) == 0 {
			f.Tb.Fatalf("found no scheduler statistics: %v", err)
		}
		for _, name := range threads { // the ticks in /proc/PID/stat are too coarse
			sum += time.Duration(lab.Number(f.Tb, strings.Fields(lab.ReadText(f.Tb, name))[0]))
		}
	}
	return sum
}
