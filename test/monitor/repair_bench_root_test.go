//go:build root

package monitor

import (
	"flag"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/scramble"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

var (
	repairMiB  = flag.Int64("repair.mib", 1024, "file size in BenchmarkRepair")
	guardFiles = flag.Int("guard.files", 100_000, "files in the larger share of BenchmarkGuard")
)

// BenchmarkRepair reports the traffic in both directions and the space that repairing one block takes.
func BenchmarkRepair(b *testing.B) {
	for _, options := range []string{"compress=no", "compress-force=zstd"} {
		b.Run(options, func(b *testing.B) {
			f := lab.NewFileLab(b, lab.PoolSize+*repairMiB*2<<20)
			remount(f, options)
			f.Commit(fmt.Sprintf(`base64 /dev/urandom | head -c %dM >file`, *repairMiB))
			measure := func() (traffic, used int64) {
				for _, counter := range []string{"rx_bytes", "tx_bytes"} {
					traffic += lab.Number(b, strings.TrimSpace(lab.ReadText(b, "/sys/class/net/"+f.B.Wire+"/statistics/"+counter)))
				}
				for _, kind := range []string{"data", "metadata"} {
					at := fmt.Sprintf("/sys/fs/btrfs/%s/allocation/%s/disk_used", f.B.Pool.UUID(), kind)
					used += lab.Number(b, strings.TrimSpace(lab.ReadText(b, at)))
				}
				return traffic, used
			}
			for b.Loop() {
				f.CorruptReplica("file", uint64(*repairMiB<<19))
				trafficBefore, usedBefore := measure()
				if out := f.B.Must("replica", "repair", "photos@nas-a"); !strings.Contains(out, "Repaired 1 file") {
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
// it has acknowledged the run, so the benchmark repeats the comparison to time it. It also repeats the sample, which is at its
// costliest here: all files are random, so it reads both versions of each and never finds enough.
func BenchmarkGuard(b *testing.B) {
	for _, files := range []int{*guardFiles / 10, *guardFiles} {
		for _, changed := range []int{10, 1000} {
			b.Run(fmt.Sprintf("files=%d/changed=%d", files, changed), func(b *testing.B) {
				f := lab.NewFileLab(b, lab.PoolSize+int64(files)*16<<10)
				if err := btrfstest.Fill(f.Share, files, 4096, 4096, 1); err != nil {
					b.Fatal(err)
				}
				f.Commit(`find . -type f >../files`)
				var running, comparing time.Duration
				var most sampleCost
				for b.Loop() {
					f.Shell(fmt.Sprintf(`head -c 4096 /dev/urandom | tee $(shuf -n %d ../files) >/dev/null; sync -f .`, changed))
					began := time.Now()
					f.A.Must("task", "run", "photos-nas-b", "--wait")
					running += time.Since(began)
					request := newestPair(f)
					comparing += timeComparison(f, request, int64(min(changed, files)))
					cost := measureSample(f, request)
					most = sampleCost{max(most.reported, cost.reported), max(most.fromDisk, cost.fromDisk), max(most.took, cost.took)}
				}
				b.ReportMetric(running.Seconds()*1000/float64(b.N), "ms-run")
				b.ReportMetric(comparing.Seconds()*1000/float64(b.N), "ms-guard")
				b.ReportMetric(100*comparing.Seconds()/running.Seconds(), "%-guard")
				b.ReportMetric(most.took.Seconds()*1000, "ms-sample")
				b.ReportMetric(float64(most.reported)/1024, "KiB-sampled")
				b.ReportMetric(float64(most.fromDisk)/1024, "KiB-from-disk")
			})
		}
	}
}

// newestPair names the two newest snapshots of the replica.
func newestPair(f *lab.FileLab) btrfs.CountRequest {
	f.Tb.Helper()
	replicas, err := receive.NewTarget(f.B.Pool, slog.New(slog.DiscardHandler)).Replicas(f.Tb.Context())
	if err != nil {
		f.Tb.Fatal(err)
	}
	last := replicas[0].Snapshots[len(replicas[0].Snapshots)-2:]
	return btrfs.CountRequest{Before: last[0].UUID, After: last[1].UUID, Incremental: true}
}

func timeComparison(f *lab.FileLab, r btrfs.CountRequest, modified int64) time.Duration {
	f.Tb.Helper()
	began := time.Now()
	changes, err := f.B.Pool.CountChanges(f.Tb.Context(), r)
	if err != nil || changes.Modified != modified {
		f.Tb.Fatalf("changes = %+v, %v, want %d modified", changes, err, modified)
	}
	return time.Since(began)
}

type sampleCost struct {
	reported, fromDisk int64 // bytes
	took               time.Duration
}

// measureSample fails if a sample reads more file data than the limit, by its own count or by the kernel's.
// The kernel also counts metadata that is not cached. Every repetition reads the same file data, so the lowest count is the closest.
func measureSample(f *lab.FileLab, r btrfs.CountRequest) sampleCost {
	f.Tb.Helper()
	const maxRepetitions = 4
	cost := takeUncachedSample(f, r)
	for i := 0; i < maxRepetitions && cost.fromDisk > cost.reported; i++ {
		if again := takeUncachedSample(f, r); again.fromDisk < cost.fromDisk {
			cost = again
		}
	}
	if max(cost.reported, cost.fromDisk) > scramble.MaxBytes {
		f.Tb.Fatalf("the sample cost %+v", cost)
	}
	return cost
}

func takeUncachedSample(f *lab.FileLab, r btrfs.CountRequest) sampleCost {
	f.Tb.Helper()
	evictData(f, r.Before)
	evictData(f, r.After)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before, began := bytesFromDisk(f), time.Now()
	found, err := f.B.Pool.CountLosses(f.Tb.Context(), btrfs.LossRequest{CountRequest: r, SampleBytes: scramble.MaxBytes})
	if err != nil {
		f.Tb.Fatal(err)
	}
	return sampleCost{reported: found.Sample.BytesRead, fromDisk: bytesFromDisk(f) - before, took: time.Since(began)}
}

// evictData drops the files of a snapshot from the page cache.
func evictData(f *lab.FileLab, snapshot btrfs.UUID) {
	f.Tb.Helper()
	root, err := f.B.Pool.OpenUUID(snapshot)
	if err != nil {
		f.Tb.Fatal(err)
	}
	defer root.Close() //nolint:errcheck // opened for reading
	lab.Evict(f.Tb, fmt.Sprintf("/proc/self/fd/%d/", root.Fd()))
}

// bytesFromDisk returns the amount that the kernel has read from block devices for this thread.
func bytesFromDisk(f *lab.FileLab) int64 {
	f.Tb.Helper()
	_, rest, _ := strings.Cut(lab.ReadText(f.Tb, "/proc/thread-self/io"), "read_bytes:")
	return lab.Number(f.Tb, strings.Fields(rest)[0])
}
