package meshtest

import (
	"time"
)

const TenYears = 10 * 365 * 24 * time.Hour

// Skew returns how far the wall clock of m is ahead.
func (m *Member) Skew() time.Duration { return time.Duration(m.skew.Load()) }

// SetSkew makes the wall clock of m jump, also while its daemon runs.
func (m *Member) SetSkew(skew time.Duration) { m.skew.Store(int64(skew)) }

func (m *Member) wallClock() time.Time { return time.Now().Add(m.Skew()) }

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
