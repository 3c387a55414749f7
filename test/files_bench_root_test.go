//go:build root

package test

import (
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"btrmesh/mesh/control"
)

var (
	benchSnapshots = flag.Int("files.snapshots", 500, "snapshots in BenchmarkFileVersions")
	benchEntries   = flag.Int("files.entries", 100_000, "directory entries in BenchmarkFileFirstPage")
	benchMiB       = flag.Int64("files.mib", 10<<10, "file size in BenchmarkFileMemory")
)

func BenchmarkFileVersions(b *testing.B) {
	f := newFileLab(b, poolSize)
	for range *benchSnapshots {
		f.commit(`echo line >>note`)
	}
	f.awaitPruned()
	for b.Loop() {
		if got := len(items[control.FileVersion](f.a, "file", "versions", "photos/note")); got != *benchSnapshots {
			b.Fatalf("found %d versions", got)
		}
	}
}

// BenchmarkFileFirstPage lists a directory that only the target has.
func BenchmarkFileFirstPage(b *testing.B) {
	f := newFileLab(b, poolSize)
	f.commit(fmt.Sprintf(`mkdir dir; cd dir; seq %d | shuf | xargs touch`, *benchEntries))
	f.commit(`mv dir moved`)
	f.awaitPruned()
	for b.Loop() {
		page, err := control.Call(b.Context(), f.a.client, control.RouteFileList, control.ListFiles{Path: "photos/dir"})
		if err != nil || len(page.Value.Entries) != min(control.DefaultFilePage, *benchEntries) {
			b.Fatalf("listed %d entries, %v", len(page.Value.Entries), err)
		}
	}
}

// BenchmarkFileTraffic counts the bytes on the target's interface while it sends an incompressible
// file. The interface sees one set of headers per offloaded batch of packets.
func BenchmarkFileTraffic(b *testing.B) {
	f := newFileLab(b, poolSize)
	f.commit(`mkdir dir; for n in 4096 1048576 67108864; do head -c $n /dev/urandom >dir/$n; done; seq 10000 | xargs touch`)
	f.commit(`rm -r dir`)
	f.awaitPruned()
	sent := func() int64 {
		return number(b, strings.TrimSpace(readText(b, "/sys/class/net/"+f.b.wire+"/statistics/rx_bytes")))
	}
	for b.Loop() {
		for _, size := range []int64{4 << 10, 1 << 20, 64 << 20} {
			before := sent()
			f.a.restoreFile(fmt.Sprint("photos/dir/", size), "--overwrite")
			b.ReportMetric(float64(sent()-before), fmt.Sprintf("B-sent/%dB", size))
		}
	}
}

// BenchmarkFileMemory reports the peak memory of both daemons while a file on the target is
// restored and downloaded. It needs disk space for three copies.
func BenchmarkFileMemory(b *testing.B) {
	f := newFileLab(b, poolSize+*benchMiB*3<<20)
	fill(b, f.share, "large", int(*benchMiB<<20))
	f.commit(`true`)
	f.commit(`rm large`)
	f.awaitPruned()
	for _, a := range []*appliance{f.b, f.a} {
		a.upgrade() // a restart forgets the peak of the replication
	}
	b.SetBytes(*benchMiB * 2 << 20)
	for b.Loop() {
		req := control.RestoreFile{Path: "photos/large", Overwrite: true}
		if result, err := control.Call(b.Context(), f.a.client, control.RouteFileRestore, req); err != nil || !result.Value.Done {
			b.Fatalf("restore: %+v, %v", result.Value, err)
		}
		if err := f.a.downloadFile("photos/large", "", discardBody); err != nil {
			b.Fatal(err)
		}
	}
	for unit, a := range map[string]*appliance{"source-MB": f.a, "target-MB": f.b} {
		status := readText(b, fmt.Sprintf("/proc/%d/status", a.cmd.Process.Pid))
		b.ReportMetric(float64(number(b, regexp.MustCompile(`VmHWM:\s+(\d+)`).FindStringSubmatch(status)[1])<<10)/1e6, unit)
	}
}
