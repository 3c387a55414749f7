package lab

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/shaper"
)

// ShapedPair is two paired daemons connected by a shaped link. A task replicates a share from a to b.
type ShapedPair struct {
	*shaper.Line
	t     testing.TB
	A, B  *Appliance
	Share string
	Task  string
}

// NewShapedPair returns a pair with a fault-free link, after the first run has replicated the empty
// share.
func NewShapedPair(tb testing.TB) *ShapedPair {
	tb.Helper()
	l := &Lab{T: tb, tag: nextTag()}
	s := &ShapedPair{t: tb}
	s.A, s.B = l.Prepare("nas-a", "10.78.0.1", PoolSize), l.Prepare("nas-b", "10.78.0.2", PoolSize)
	for _, x := range []*Appliance{s.A, s.B} {
		x.Namespace, x.Listen = l.Namespace(x.Name), ":7945" // all interfaces, because tests change the address
	}
	line, err := shaper.Open(tb.Context(), shaper.Config{
		A:    shaper.End{Namespace: s.A.Namespace, Address: s.A.Addr + "/24"},
		B:    shaper.End{Namespace: s.B.Namespace, Address: s.B.Addr + "/24"},
		Seed: 1,
	})
	if err != nil {
		tb.Fatal(err)
	}
	s.Line = line
	tb.Cleanup(func() {
		if err := line.Close(); err != nil {
			tb.Error(err)
		}
	})
	s.A.Start()
	s.B.Start()
	Pair(s.A, s.B)
	s.Task, s.Share = s.A.Replicates("photos", s.B)
	return s
}

// Shape applies p to both directions of the link.
func (s *ShapedPair) Shape(p shaper.Profile) {
	s.t.Helper()
	if err := s.Set(p); err != nil {
		s.t.Fatal(err)
	}
}

// Begin writes size bytes to the share and starts a run. It returns the run's number as soon as the
// target has applied part of the data.
func (s *ShapedPair) Begin(size int) uint64 {
	s.t.Helper()
	Fill(s.t, s.Share, "big", size)
	run := s.A.Begin(s.Task)
	s.A.Eventually(Patience, "the target has applied a part", func() bool {
		p := Progress(s.A, s.Task)
		return p != nil && p.AppliedBytes > int64(size)/8
	})
	return run
}

// Patience is the timeout for operations that normally take seconds. It allows for a busy machine.
const Patience = time.Minute

// WantDone waits until the given run, or a later run that resumes it, succeeds. It then checks the
// replica and both histories.
func (s *ShapedPair) WantDone(run uint64, limit time.Duration) {
	s.t.Helper()
	start := time.Now()
	var last control.Run
	s.A.Eventually(limit, "a run is ok", func() bool {
		last = Items[control.Run](s.A, "task", "history", s.Task, "-n", "1")[0]
		return last.Number >= run && last.Result == control.ResultOK
	})
	if last.Number != run && last.ResumedBytes == 0 {
		s.t.Errorf("run %d was interrupted, and run %d started over instead of resuming", run, last.Number)
	}
	s.t.Logf("finished after %v in run %d (started in run %d); resuming saved %d bytes",
		time.Since(start).Round(time.Millisecond), last.Number, run, last.ResumedBytes)
	WantEqual(s.A, s.B, s.Task, "photos")
	Outcomes(s.A, s.B, s.Task, "photos@nas-a")
}

const Megabit = 1_000_000 // bit/s

// SlowProfile returns a profile over which sending slowRunSize bytes takes several seconds.
func SlowProfile() shaper.Profile {
	return shaper.Profile{Delay: 10 * time.Millisecond, Rate: 40 * Megabit}
}
