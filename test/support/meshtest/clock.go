package meshtest

import (
	"time"

	"btrmesh/test/support/testtier"
)

const TenYears = 10 * 365 * 24 * time.Hour

// Skew returns how far the wall clock of m is ahead.
func (m *Member) Skew() time.Duration { return time.Duration(m.skew.Load()) }

// SetSkew makes the wall clock of m jump, also while its daemon runs.
func (m *Member) SetSkew(skew time.Duration) { m.skew.Store(int64(skew)) }

func (m *Member) wallClock() time.Time { return m.Cluster.Now().Add(m.Skew()) }

// Now returns the time on the wall clocks that are right. After [Cluster.Advance], it is ahead of [time.Now].
func (f *Cluster) Now() time.Time { return time.Now().Add(time.Duration(f.skipped.Load())) }

// Advance lets time pass on all wall clocks. Idle members cost CPU time, so it skips most of that time, as if the machines
// were suspended. Under test/run -long, it skips nothing.
//
// Use [time.Sleep] instead to wait for a timeout or for several runs, or to count what happens meanwhile.
func (f *Cluster) Advance(d time.Duration) {
	if isLong := testtier.Choose(false, true); isLong {
		time.Sleep(d)
		return
	}
	f.Skip(d)
}

// Skip is like Advance, but steps the clocks in every tier. It is for tests that cover months.
func (f *Cluster) Skip(d time.Duration) {
	const settling = 95 * time.Second // the schedules notice the step, and the members exchange their reports
	awake := min(d, settling)
	f.skipped.Add(int64(d - awake))
	time.Sleep(awake)
}

// SetClock restarts m with a clock that is wrong by skew, as after a flat battery or a bad time server.
func (m *Member) SetClock(skew time.Duration) {
	m.Halt()
	m.SetSkew(skew)
	m.Start()
	time.Sleep(20 * time.Second)
}

// Pause lets time pass while the members are switched off, which costs the test nothing.
func Pause(d time.Duration, members ...*Member) {
	for _, m := range members {
		m.Halt()
	}
	time.Sleep(d)
	for _, m := range members {
		m.Start()
	}
	time.Sleep(20 * time.Second)
}
