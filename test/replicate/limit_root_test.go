//go:build root

package replicate

import (
	"testing"
	"time"

	"btrmesh/test/support/lab"
)

// Only the upper bound is tested, because a busy machine cannot violate it.
//
//test:full
func TestBandwidthLimit_HoldsUntilLifted(t *testing.T) {
	t.Parallel()
	const limit, burst = 512 << 10, 1 << 20
	s := lab.NewShapedPair(t)
	s.A.Must("task", "edit", s.Task, "--bwlimit", "512K")
	lab.Fill(t, s.Share, "big", 128<<20) // at the limit, this would outlast the final wait
	start, before := time.Now(), sentBytes(s)
	run := s.A.Begin(s.Task)
	wantLimited := func(by string, total int64) {
		t.Helper()
		s.A.Eventually(lab.Patience, "data flows", func() bool { return sentBytes(s)-before > total })
		sent := sentBytes(s) - before
		if allowed := burst + 1.1*limit*time.Since(start).Seconds(); float64(sent) > allowed {
			t.Errorf("%s limit: sent %d bytes, want at most %.0f", by, sent, allowed)
		}
	}
	wantLimited("task", 3<<20)
	s.A.Must("appliance", "limit", "nas-b", "512K")
	s.A.Must("task", "edit", s.Task, "--bwlimit", "off")
	wantLimited("appliance", 6<<20)
	s.A.Must("appliance", "limit", "nas-b", "off")
	s.WantDone(run, 3*lab.Patience)
}

// BenchmarkBandwidthLimit measures how closely a run follows its limit. It needs an idle machine.
func BenchmarkBandwidthLimit(b *testing.B) {
	const limit = 2 << 20
	s := lab.NewShapedPair(b)
	s.Shape(lab.SlowProfile())
	s.A.Must("task", "edit", s.Task, "--bwlimit", "2M")
	before := sentBytes(s)
	for b.Loop() {
		lab.Fill(b, s.Share, "big", 32<<20)
		s.A.Must("task", "run", s.Task, "--wait")
	}
	percent := 100 * float64(sentBytes(s)-before) / b.Elapsed().Seconds() / limit
	b.ReportMetric(percent, "%-of-limit")
	if percent < 90 || percent > 110 {
		b.Errorf("sent at %.0f%% of the limit, want 90%% to 110%%", percent)
	}
}

// sentBytes returns the number of IP bytes that the link has delivered from the source.
func sentBytes(s *lab.ShapedPair) int64 {
	fromA, _ := s.Counts()
	return fromA.Bytes
}
