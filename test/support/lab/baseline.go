package lab

import (
	"testing"
	"time"
)

// maxCostRatio is how many times as much CPU time as the previous release the working tree may use.
const maxCostRatio = 1.2

// PreviousRelease returns the newest release, which is the baseline of benchmarks, and the only one that can be a member.
func PreviousRelease() Release {
	all := Releases()
	return all[len(all)-1]
}

// CompareCPU reports the CPU times that the working tree and the previous release have used side by side during
// the benchmark's loop. It fails the benchmark if the working tree costs too much more.
func CompareCPU(b *testing.B, current, previous time.Duration) {
	b.Helper()
	ratio := current.Seconds() / previous.Seconds()
	b.ReportMetric(100*current.Seconds()/b.Elapsed().Seconds(), "%-CPU")
	b.ReportMetric(ratio, "CPU/release")
	if previous <= 0 || ratio > maxCostRatio {
		b.Errorf("used %s of CPU time, and release %s used %s; want at most %.1f times as much",
			current, PreviousRelease().Commit, previous, maxCostRatio)
	}
}
