//go:build root

package test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// BenchmarkFileFind compares the CPU time that both daemons spend on file find with 20 and 200 snapshots.
// The share has 10,000 files that never change and 10,000 of which each snapshot deletes, adds and changes one.
func BenchmarkFileFind(b *testing.B) {
	for _, c := range []struct{ name, keepSource string }{{"on the target", "1"}, {"on the source", "1000"}} {
		b.Run(c.name, func(b *testing.B) {
			f := newFileLab(b, poolSize)
			f.commit(`mkdir still busy; seq -f still/file%g 10000 | xargs touch; seq -f busy/file%g 10000 | xargs touch`)
			f.a.must("task", "edit", "photos-nas-b", "--keep-source", c.keepSource)
			taken := 1
			var costs []findCost
			for _, snapshots := range []int{20, 200} {
				for ; taken < snapshots; taken++ {
					f.shell(fmt.Sprintf(`rm busy/file%d; echo >busy/file%d; touch busy/new%d`, taken*41, taken*41+1, taken))
					f.a.must("task", "run", "photos-nas-b", "--wait")
				}
				cost := findCost{unchanged: f.findCPU("photos/still"), whole: f.findCPU("photos")}
				b.ReportMetric(cost.unchanged, fmt.Sprintf("unchanged-ms/%d", snapshots))
				b.ReportMetric(cost.whole, fmt.Sprintf("whole-ms/%d", snapshots))
				costs = append(costs, cost)
			}
			b.ReportMetric(costs[1].unchanged/costs[0].unchanged, "unchanged-ratio")
			b.ReportMetric(costs[1].whole/costs[0].whole, "whole-ratio")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// findCost is in milliseconds.
type findCost struct{ unchanged, whole float64 }

// findCPU returns the median CPU time of a search, in milliseconds.
func (f *fileLab) findCPU(dir string) float64 {
	f.tb.Helper()
	used := func() time.Duration {
		var sum time.Duration
		for _, a := range []*appliance{f.a, f.b} {
			var t unix.Timespec
			clock := int32(^a.cmd.Process.Pid<<3 | 2) // as from clock_getcpuclockid(3)
			if err := unix.ClockGettime(clock, &t); err != nil {
				f.tb.Fatal(err)
			}
			sum += time.Duration(t.Nano())
		}
		return sum
	}
	samples := make([]time.Duration, 9)
	for i := range samples {
		before := used()
		f.a.must("file", "find", dir, "file410")
		samples[i] = used() - before
	}
	slices.Sort(samples)
	return samples[len(samples)/2].Seconds() * 1e3
}
