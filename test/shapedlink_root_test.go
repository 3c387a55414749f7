//go:build root

package test

import (
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/test/shaper"
)

// shapedPair is two paired daemons connected by a shaped link. A task replicates a share from a to b.
type shapedPair struct {
	*shaper.Line
	t     testing.TB
	a, b  *appliance
	share string
	task  string
}

// newShapedPair returns a pair with a fault-free link, after the first run has replicated the empty
// share.
func newShapedPair(tb testing.TB) *shapedPair {
	tb.Helper()
	l := &lab{t: tb, tag: nextTag()}
	s := &shapedPair{t: tb}
	s.a, s.b = l.prepare("nas-a", "10.78.0.1", poolSize), l.prepare("nas-b", "10.78.0.2", poolSize)
	for _, x := range []*appliance{s.a, s.b} {
		x.ns, x.listen = l.namespace(x.name), ":7945" // all interfaces, because tests change the address
	}
	line, err := shaper.Open(tb.Context(), shaper.Config{
		A:    shaper.End{Namespace: s.a.ns, Address: s.a.addr + "/24"},
		B:    shaper.End{Namespace: s.b.ns, Address: s.b.addr + "/24"},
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
	s.a.start()
	s.b.start()
	pair(s.a, s.b)
	s.task, s.share = s.a.replicates("photos", s.b)
	return s
}

// shape applies p to both directions of the link.
func (s *shapedPair) shape(p shaper.Profile) {
	s.t.Helper()
	if err := s.Set(p); err != nil {
		s.t.Fatal(err)
	}
}

// begin writes size bytes to the share and starts a run. It returns the run's number as soon as the
// target has applied part of the data.
func (s *shapedPair) begin(size int) uint64 {
	s.t.Helper()
	fill(s.t, s.share, "big", size)
	run := s.a.begin(s.task)
	s.a.eventually(patience, "the target has applied a part", func() bool {
		p := progress(s.a, s.task)
		return p != nil && p.AppliedBytes > int64(size)/8
	})
	return run
}

// patience is the timeout for operations that normally take seconds. It allows for a busy machine.
const patience = time.Minute

// wantDone waits until the given run, or a later run that resumes it, succeeds. It then checks the
// replica and both histories.
func (s *shapedPair) wantDone(run uint64, limit time.Duration) {
	s.t.Helper()
	start := time.Now()
	var last control.Run
	s.a.eventually(limit, "a run is ok", func() bool {
		last = items[control.Run](s.a, "task", "history", s.task, "-n", "1")[0]
		return last.Number >= run && last.Result == control.ResultOK
	})
	if last.Number != run && last.ResumedBytes == 0 {
		s.t.Errorf("run %d was interrupted, and run %d started over instead of resuming", run, last.Number)
	}
	s.t.Logf("finished after %v in run %d (started in run %d); resuming saved %d bytes",
		time.Since(start).Round(time.Millisecond), last.Number, run, last.ResumedBytes)
	wantEqual(s.a, s.b, s.task, "photos")
	outcomes(s.a, s.b, s.task, "photos@nas-a")
}
