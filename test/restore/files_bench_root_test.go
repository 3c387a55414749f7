//go:build root

package restore

import (
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

var (
	benchSnapshots = flag.Int("files.snapshots", 500, "snapshots in BenchmarkFileVersions")
	benchEntries   = flag.Int("files.entries", 100_000, "directory entries in BenchmarkFileFirstPage")
	benchMiB       = flag.Int64("files.mib", 10<<10, "file size in BenchmarkFileMemory")
)

func BenchmarkFileVersions(b *testing.B) {
	f := lab.NewFileLab(b, lab.PoolSize)
	for range *benchSnapshots {
		f.Commit(`echo line >>note`)
	}
	awaitPruned(f)
	for b.Loop() {
		if got := len(lab.Items[fileapi.FileVersion](f.A, "file", "versions", "photos/note")); got != *benchSnapshots {
			b.Fatalf("found %d versions", got)
		}
	}
}

// BenchmarkFileFirstPage lists a directory that only the target has.
func BenchmarkFileFirstPage(b *testing.B) {
	f := lab.NewFileLab(b, lab.PoolSize)
	f.Commit(fmt.Sprintf(`mkdir dir; cd dir; seq %d | shuf | xargs touch`, *benchEntries))
	f.Commit(`mv dir moved`)
	awaitPruned(f)
	for b.Loop() {
		page, err := control.Call(b.Context(), f.A.Client, control.RouteFileList, fileapi.ListFiles{Path: "photos/dir"})
		if err != nil || len(page.Value.Entries) != min(fileapi.DefaultFilePage, *benchEntries) {
			b.Fatalf("listed %d entries, %v", len(page.Value.Entries), err)
		}
	}
}

// BenchmarkFileTraffic counts the bytes on the target's interface while it sends an incompressible
// file. The interface sees one set of headers per offloaded batch of packets.
func BenchmarkFileTraffic(b *testing.B) {
	f := lab.NewFileLab(b, lab.PoolSize)
	f.Commit(`mkdir dir; for n in 4096 1048576 67108864; do head -c $n /dev/urandom >dir/$n; done; seq 10000 | xargs touch`)
	f.Commit(`rm -r dir`)
	awaitPruned(f)
	sent := func() int64 {
		return lab.Number(b, strings.TrimSpace(lab.ReadText(b, "/sys/class/net/"+f.B.Wire+"/statistics/rx_bytes")))
	}
	for b.Loop() {
		for _, size := range []int64{4 << 10, 1 << 20, 64 << 20} {
			before := sent()
			restoreFile(f.A, fmt.Sprint("photos/dir/", size), "--overwrite")
			b.ReportMetric(float64(sent()-before), fmt.Sprintf("B-sent/%dB", size))
		}
	}
}

// BenchmarkFileMemory reports the peak memory of both daemons while a file on the target is
// restored and downloaded. It needs disk space for three copies.
func BenchmarkFileMemory(b *testing.B) {
	f := lab.NewFileLab(b, lab.PoolSize+*benchMiB*3<<20)
	lab.Fill(b, f.Share, "large", int(*benchMiB<<20))
	f.Commit(`true`)
	f.Commit(`rm large`)
	awaitPruned(f)
	for _, a := range []*lab.Appliance{f.B, f.A} {
		a.Upgrade() // a restart forgets the peak of the replication
	}
	b.SetBytes(*benchMiB * 2 << 20)
	for b.Loop() {
		req := fileapi.RestoreFile{Path: "photos/large", Overwrite: true, Force: true}
		if result, err := control.Call(b.Context(), f.A.Client, control.RouteFileRestore, req); err != nil || !result.Value.Done {
			b.Fatalf("restore: %+v, %v", result.Value, err)
		}
		if err := downloadFile(f.A, "photos/large", "", discardBody); err != nil {
			b.Fatal(err)
		}
	}
	for unit, a := range map[string]*lab.Appliance{"source-MB": f.A, "target-MB": f.B} {
		status := lab.ReadText(b, fmt.Sprintf("/proc/%d/status", a.Process.PID()))
		b.ReportMetric(float64(lab.Number(b, regexp.MustCompile(`VmHWM:\s+(\d+)`).FindStringSubmatch(status)[1])<<10)/1e6, unit)
	}
}
