//go:build root

package vaults

import (
	"fmt"
	"math"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/s3test"
)

// BenchmarkFirstCopy measures how well real daemons estimate the time left, and how evenly a bucket receives the data.
func BenchmarkFirstCopy(b *testing.B) {
	for _, name := range []string{"bucket", "bucket-text", "bucket-killed", "member", "member-killed"} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				place, variant, _ := strings.Cut(name, "-")
				measureFirstCopy(b, place, variant)
			}
		})
	}
}

func measureFirstCopy(b *testing.B, place, variant string) {
	b.Helper()
	const limit = 1500 << 10
	l := lab.New(b, "nas-a", "member")
	a := l.Nodes[0]
	for i, mebibytes := range []int{8, 12, 20, 40} {
		dir := a.Share(fmt.Sprint("share", i))
		lab.Fill(b, dir, "noise", mebibytes<<20)
		if variant == "text" {
			lab.MustRun(b, "sh", "-ec", `cd "$0"; btrfs property set . compression zstd; basenc --base16 noise >text; rm noise`, dir)
		}
	}
	a.Start()
	if place == "bucket" {
		peak := watchPeak(countUploads(addBucket(b, a)))
		defer func() { b.ReportMetric(peak()/limit, "peak/limit") }()
		a.Must("vault", "limit", place, fmt.Sprint(limit))
	} else {
		l.Nodes[1].Start()
		lab.Pair(a, l.Nodes[1])
		a.Must("appliance", "limit", place, fmt.Sprint(limit))
	}
	a.Must("protect", "--to", place, "--every", "1h", "--yes")
	p := awaitFraction(a, 0.25)
	if variant == "killed" {
		awaitFraction(a, 0.5)
		a.Kill(syscall.SIGKILL)
		a.Start()
		p = awaitFraction(a, 0.6)
	}
	began := time.Now()
	printed, progress, code := a.Run("sync")
	b.Logf("%+v\n%s%s", p, progress, printed)
	percent := 100 * (p.RemainingSeconds/time.Since(began).Seconds() - 1)
	b.ReportMetric(percent, "%-error")
	if code != 0 || math.Abs(percent) > 25 {
		b.Errorf("sync exited with %d, and the estimate was off by %.0f%%", code, percent)
	}
}

func addBucket(b *testing.B, a *lab.Appliance) *s3test.Fake {
	b.Helper()
	server := s3test.Start(b, s3test.Options{})
	if err := os.WriteFile(a.Dir+"/login", []byte(server.Credentials), 0o600); err != nil {
		b.Fatal(err)
	}
	a.Forward(server.Location.Host)
	a.Must("vault", "add", "bucket", server.Location.String(), "--credentials", a.Dir+"/login", "--key-file", a.Dir+"/key")
	return server
}

func awaitFraction(a *lab.Appliance, want float64) (p control.Progress) {
	a.Eventually(5*time.Minute, "the copy advances", func() bool {
		st, _ := a.Overview()
		if len(st.Value.PlaceProgress) == 0 {
			return false
		}
		p = st.Value.PlaceProgress[0].Progress
		fraction, _ := p.Fraction()
		return fraction >= want && p.Unmeasured == 0
	})
	return p
}
