//go:build root

package test

import (
	"flag"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/btrfstest"
	"btrmesh/btrfs/receive"
)

var (
	repairMiB  = flag.Int64("repair.mib", 1024, "file size in BenchmarkRepair")
	guardFiles = flag.Int("guard.files", 100_000, "files in the larger share of BenchmarkGuard")
)

// BenchmarkRepair reports the traffic in both directions and the space that repairing one block takes.
func BenchmarkRepair(b *testing.B) {
	for _, options := range []string{"compress=no", "compress-force=zstd"} {
		b.Run(options, func(b *testing.B) {
			f := newFileLab(b, poolSize+*repairMiB*2<<20)
			f.remount(options)
			f.commit(fmt.Sprintf(`base64 /dev/urandom | head -c %dM >file`, *repairMiB))
			measure := func() (traffic, used int64) {
				for _, counter := range []string{"rx_bytes", "tx_bytes"} {
					traffic += number(b, strings.TrimSpace(readText(b, "/sys/class/net/"+f.b.wire+"/statistics/"+counter)))
				}
				for _, kind := range []string{"data", "metadata"} {
					at := fmt.Sprintf("/sys/fs/btrfs/%s/allocation/%s/disk_used", f.b.pool.UUID(), kind)
					used += number(b, strings.TrimSpace(readText(b, at)))
				}
				return traffic, used
			}
			for b.Loop() {
				f.corruptReplica("file", uint64(*repairMiB<<19))
				trafficBefore, usedBefore := measure()
				if out := f.b.must("replica", "repair", "photos@nas-a"); !strings.Contains(out, "Repaired 1 file") {
					b.Fatal(out)
				}
				traffic, used := measure()
				b.ReportMetric(float64(traffic-trafficBefore)/1024, "KiB-sent")
				b.ReportMetric(float64(used-usedBefore)/1024, "KiB-stored")
			}
		})
	}
}

// BenchmarkGuard relates the time of the guard's comparison to that of the run. The daemon compares after
// it has acknowledged the run, so the benchmark repeats the comparison to time it.
func BenchmarkGuard(b *testing.B) {
	for _, files := range []int{*guardFiles / 10, *guardFiles} {
		for _, changed := range []int{10, 1000} {
			b.Run(fmt.Sprintf("files=%d/changed=%d", files, changed), func(b *testing.B) {
				f := newFileLab(b, poolSize+int64(files)*16<<10)
				if err := btrfstest.Fill(f.share, files, 4096, 4096, 1); err != nil {
					b.Fatal(err)
				}
				f.commit(`find . -type f >../files`)
				var running, comparing time.Duration
				for b.Loop() {
					f.shell(fmt.Sprintf(`head -c 4096 /dev/urandom | tee $(shuf -n %d ../files) >/dev/null; sync -f .`, changed))
					began := time.Now()
					f.a.must("task", "run", "photos-nas-b", "--wait")
					running += time.Since(began)
					comparing += f.timeComparison(int64(min(changed, files)))
				}
				b.ReportMetric(running.Seconds()*1000/float64(b.N), "ms-run")
				b.ReportMetric(comparing.Seconds()*1000/float64(b.N), "ms-guard")
				b.ReportMetric(100*comparing.Seconds()/running.Seconds(), "%-guard")
			})
		}
	}
}

// timeComparison compares the two newest snapshots of the replica.
func (f *fileLab) timeComparison(modified int64) time.Duration {
	f.tb.Helper()
	replicas, err := receive.NewTarget(f.b.pool, slog.New(slog.DiscardHandler)).Replicas(f.tb.Context())
	if err != nil {
		f.tb.Fatal(err)
	}
	last := replicas[0].Snapshots[len(replicas[0].Snapshots)-2:]
	began := time.Now()
	changes, err := f.b.pool.CountChanges(f.tb.Context(), btrfs.CountRequest{Before: last[0].UUID, After: last[1].UUID, Incremental: true})
	if err != nil || changes.Modified != modified {
		f.tb.Fatalf("changes = %+v, %v, want %d modified", changes, err, modified)
	}
	return time.Since(began)
}
