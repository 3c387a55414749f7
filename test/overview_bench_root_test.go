//go:build root

package test

import (
	"fmt"
	"strings"
	"testing"
)

// BenchmarkOverviewPage loads the overview and the list of shares from a real source and its target, with 500 shares.
func BenchmarkOverviewPage(b *testing.B) {
	const shares = 500
	l := newLabOf(b, 4*poolSize, "nas-a", "nas-b")
	source, target := l.nodes[0], l.nodes[1]
	for i := range shares {
		source.share(fmt.Sprintf("share-%03d", i))
	}
	source.start()
	target.start()
	pair(source, target)
	source.must("policy", "add", "everything", "--all", "--copies", "1", "--every", "1d")
	source.must("sync")
	for _, n := range l.nodes {
		cookie := n.logIn()
		for name, path := range map[string]string{"overview": "/", "shares": "/shares"} {
			b.Run(n.name+"/"+name, func(b *testing.B) {
				var page string
				for b.Loop() {
					page = n.page(path, cookie)
				}
				if !strings.Contains(page, "All 500 replicated shares are safe") && !strings.Contains(page, "1 to 50 of 500") {
					b.Fatalf("the page is incomplete: %s", page)
				}
				b.ReportMetric(float64(len(page)), "page-B")
			})
		}
	}
}
