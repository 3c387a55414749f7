//go:build root

package test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

var sharePageSnapshots = flag.Int("share.snapshots", 2000, "snapshots in BenchmarkSharePage")

// BenchmarkSharePage loads the web page of a share from a real daemon. Two targets have all snapshots, and the source
// has the newest 1,000, which is its limit. Making the snapshots takes several minutes.
func BenchmarkSharePage(b *testing.B) {
	l := newLabOf(b, 4*poolSize, "nas-a", "nas-b", "nas-c")
	source := l.nodes[0]
	share := source.share("photos")
	mustRun(b, "bash", "-ec", `cd "$0"; seq -f file%g 40 | xargs touch`, share)
	source.start()
	for _, target := range l.nodes[1:] {
		target.start()
		pair(source, target)
		source.must("task", "add", "photos", "--to", target.name, "--pool", "tank", "--every", "1d",
			"--keep-source", "1000", "--keep-target", "last=9999")
	}
	for taken := 0; taken < *sharePageSnapshots; taken++ {
		if err := os.WriteFile(filepath.Join(share, "note"), fmt.Append(nil, taken), 0o644); err != nil {
			b.Fatal(err)
		}
		source.must("sync", "photos")
	}
	if n := len(items[control.Snapshot](source, "snapshot", "list", "photos")); n < *sharePageSnapshots {
		b.Fatalf("there are only %d snapshots", n)
	}
	cookie := source.logIn()
	load := func() string { return source.page("/shares/tank:photos", cookie) }
	began := time.Now()
	page := load() // parses the templates, reads all change counts and starts measuring the pools
	first := time.Since(began)
	source.eventually(patience, "the pools are measured", func() bool { return !strings.Contains(load(), "Measuring…") })
	b.Run("source", func(b *testing.B) { // -count repeats only this
		for b.Loop() {
			page = load()
		}
		if !strings.Contains(page, "Held on nas-a, nas-b, nas-c") || !strings.Contains(page, "Download file40") {
			b.Fatalf("the page is incomplete: %s", page)
		}
		b.ReportMetric(float64(first.Milliseconds()), "first-ms")
		b.ReportMetric(float64(len(page)), "page-B")
	})
}
