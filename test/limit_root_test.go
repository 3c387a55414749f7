//go:build root

package test

import (
	"testing"
	"time"
)

// Only the upper bound is tested, because a busy machine cannot violate it.
func TestBandwidthLimit_HoldsUntilLifted(t *testing.T) {
	t.Parallel()
	const limit, burst = 512 << 10, 1 << 20
	s := newShapedPair(t)
	s.a.must("task", "edit", s.task, "--bwlimit", "512K")
	fill(t, s.share, "big", 128<<20) // at the limit, this would outlast the final wait
	start, before := time.Now(), s.sentBytes()
	run := s.a.begin(s.task)
	wantLimited := func(by string, total int64) {
		t.Helper()
		s.a.eventually(patience, "data flows", func() bool { return s.sentBytes()-before > total })
		sent := s.sentBytes() - before
		if allowed := burst + 1.1*limit*time.Since(start).Seconds(); float64(sent) > allowed {
			t.Errorf("%s limit: sent %d bytes, want at most %.0f", by, sent, allowed)
		}
	}
	wantLimited("task", 3<<20)
	s.a.must("appliance", "limit", "nas-b", "512K")
	s.a.must("task", "edit", s.task, "--bwlimit", "off")
	wantLimited("appliance", 6<<20)
	s.a.must("appliance", "limit", "nas-b", "off")
	s.wantDone(run, 3*patience)
}

// BenchmarkBandwidthLimit measures how closely a run follows its limit. It needs an idle machine.
func BenchmarkBandwidthLimit(b *testing.B) {
	const limit = 2 << 20
	s := newShapedPair(b)
	s.shape(slowProfile())
	s.a.must("task", "edit", s.task, "--bwlimit", "2M")
	before := s.sentBytes()
	for b.Loop() {
		fill(b, s.share, "big", 32<<20)
		s.a.must("task", "run", s.task, "--wait")
	}
	percent := 100 * float64(s.sentBytes()-before) / b.Elapsed().Seconds() / limit
	b.ReportMetric(percent, "%-of-limit")
	if percent < 90 || percent > 110 {
		b.Errorf("sent at %.0f%% of the limit, want 90%% to 110%%", percent)
	}
}

// sentBytes returns the number of IP bytes that the link has delivered from the source.
func (s *shapedPair) sentBytes() int64 {
	fromA, _ := s.Counts()
	return fromA.Bytes
}
