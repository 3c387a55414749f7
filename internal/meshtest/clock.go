package meshtest

import (
	"time"
)

const TenYears = 10 * 365 * 24 * time.Hour

// SetClock restarts m with a clock that is wrong by skew, as after a flat battery or a bad time server.
func (m *Member) SetClock(skew time.Duration) {
	m.Halt()
	m.Skew = skew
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
