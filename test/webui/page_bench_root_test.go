//go:build root

package webui

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// BenchmarkOverviewPage loads the overview and the list of shares from a real source and its target, with 500 shares.
func BenchmarkOverviewPage(b *testing.B) {
	const shares = 500
	l := lab.NewWithPoolSize(b, 4*lab.PoolSize, "nas-a", "nas-b")
	source, target := l.Nodes[0], l.Nodes[1]
	for i := range shares {
		source.Share(fmt.Sprintf("share-%03d", i))
	}
	source.Start()
	target.Start()
	lab.Pair(source, target)
	source.Must("policy", "add", "everything", "--all", "--copies", "1", "--every", "1d")
	source.Must("sync")
	for _, n := range l.Nodes {
		cookie := n.LogIn()
		for name, path := range map[string]string{"overview": "/", "shares": "/shares"} {
			b.Run(n.Name+"/"+name, func(b *testing.B) {
				var page string
				for b.Loop() {
					page = n.Page(path, cookie)
				}
				if !strings.Contains(page, "All 500 replicated shares are safe") && !strings.Contains(page, "1 to 50 of 500") {
					b.Fatalf("the page is incomplete: %s", page)
				}
				b.ReportMetric(float64(len(page)), "page-B")
			})
		}
	}
}

var sharePageSnapshots = flag.Int("share.snapshots", 2000, "snapshots in BenchmarkSharePage")

// BenchmarkSharePage loads the web page of a share from a real daemon. Two targets have all snapshots, and the source
// has the newest 1,000, which is its limit. Making the snapshots takes several minutes.
func BenchmarkSharePage(b *testing.B) {
	l := lab.NewWithPoolSize(b, 4*lab.PoolSize, "nas-a", "nas-b", "nas-c")
	source := l.Nodes[0]
	share := source.Share("photos")
	lab.MustRun(b, "bash", "-ec", `cd "$0"; seq -f file%g 40 | xargs touch`, share)
	source.Start()
	for _, target := range l.Nodes[1:] {
		target.Start()
		lab.Pair(source, target)
		source.Must("task", "add", "photos", "--to", target.Name, "--pool", "tank", "--every", "1d",
			"--keep-source", "1000", "--keep-target", "last=9999")
	}
	for taken := 0; taken < *sharePageSnapshots; taken++ {
		if err := os.WriteFile(filepath.Join(share, "note"), fmt.Append(nil, taken), 0o644); err != nil {
			b.Fatal(err)
		}
		source.Must("sync", "photos")
	}
	if n := len(lab.Items[control.Snapshot](source, "snapshot", "list", "photos")); n < *sharePageSnapshots {
		b.Fatalf("there are only %d snapshots", n)
	}
	cookie := source.LogIn()
	load := func() string { return source.Page("/shares/tank:photos", cookie) }
	began := time.Now()
	page := load() // parses the templates, reads all change counts and starts measuring the pools
	first := time.Since(began)
	source.Eventually(lab.Patience, "the pools are measured", func() bool { return !strings.Contains(load(), "Measuring…") })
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
