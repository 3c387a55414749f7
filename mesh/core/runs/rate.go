package runs

import (
	"sync"
	"time"
)

// rateWindow is the period over which the displayed transfer rate is averaged.
const rateWindow = 10 * time.Second

// RateMeter computes a transfer rate over roughly the last ten seconds from irregular samples. The
// zero value is ready to use. It is safe for concurrent use.
type RateMeter struct {
	mu   sync.Mutex
	Seen []rateSample
}

type rateSample struct {
	at    time.Time
	bytes int64
}

// Rate records the cumulative byte count at now and returns bytes per second, or 0 if there are
// too few samples.
func (m *RateMeter) Rate(now time.Time, bytes int64) float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Seen = append(m.Seen, rateSample{now, bytes})
	for len(m.Seen) > 2 && now.Sub(m.Seen[1].at) >= rateWindow {
		m.Seen = m.Seen[1:]
	}
	first := m.Seen[0]
	span := now.Sub(first.at).Seconds()
	if span <= 0 {
		return 0
	}
	return float64(bytes-first.bytes) / span
}
