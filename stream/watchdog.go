package stream

import (
	"errors"
	"sync/atomic"
	"time"

	"btrmesh/stream/wire"
)

// Limits on how long a run may make no progress.
const (
	stallAfter = time.Minute      // target is waiting for data; leaves time to replace connections
	hangAfter  = 30 * time.Minute // target has data; a checkpoint on a slow disk takes minutes
	stallBytes = 16 << 10         // minimum that counts as progress; headers pass even an MTU black hole
)

var (
	// ErrStalled means that pending data has not reached the target for a minute, even though
	// broken connections are replaced.
	ErrStalled = errors.New("no progress for 60s with data pending")
	// ErrHung means that the target has received data but has stopped applying it.
	ErrHung = errors.New("the target has written nothing for 30 minutes: its disk is not responding")
)

// watchdog detects a stalled run on the source. Only applied may be read concurrently.
type watchdog struct {
	applied atomic.Int64
	last    wire.Progress // latest report that showed progress
	at      time.Time
}

// stuck records a progress report, which arrives every second. It returns ErrStalled or ErrHung if
// the run should be aborted, and nil if the run is advancing or no data is pending.
func (m *watchdog) stuck(now time.Time, p wire.Progress, pending bool) error {
	m.applied.Store(p.Applied)
	advanced := p.Applied > m.last.Applied || p.Chunks > m.last.Chunks || p.Checked > m.last.Checked || p.Bytes-m.last.Bytes >= stallBytes
	if advanced || !pending || m.at.IsZero() {
		m.last, m.at = p, now
	}
	switch still := now.Sub(m.at); {
	case p.Starved && still >= stallAfter:
		return ErrStalled
	case still >= hangAfter:
		return ErrHung
	default:
		return nil
	}
}
