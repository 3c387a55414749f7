package shaper

import (
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// Counts holds the packet statistics of one direction since the link was opened.
type Counts struct {
	Packets, Bytes int64 // delivered, including duplicates and IP headers
	Lost           int64 // dropped at random
	Overrun        int64 // dropped because a queue was full
	TooLarge       int64 // dropped for exceeding Profile.MaxSize
	Cut            int64 // dropped because the link was down
}

// forwarder carries packets in one direction of a link.
type forwarder struct {
	from io.Reader
	to   io.Writer
	wake chan struct{} // signals that a packet has arrived

	mu      sync.Mutex
	profile Profile
	path    path
	flight  delayQueue
	counts  Counts
}

func newForwarder(from io.Reader, to io.Writer, rng *rand.Rand) *forwarder {
	return &forwarder{from: from, to: to, wake: make(chan struct{}, 1), path: path{rng: rng}}
}

func (w *forwarder) set(p Profile) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.profile = p
}

func (w *forwarder) count() Counts {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.counts
}

// maxPacket is the size of the read buffer, well above the devices' MTU.
const maxPacket = 64 << 10

// receive reads and queues packets until the device is closed.
func (w *forwarder) receive() {
	buf := make([]byte, maxPacket)
	for {
		n, err := w.from.Read(buf)
		if err != nil {
			return
		}
		w.enqueue(time.Now(), slices.Clone(buf[:n]))
		select {
		case w.wake <- struct{}{}:
		default:
		}
	}
}

func (w *forwarder) enqueue(now time.Time, data []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	due, verdict := w.path.pass(w.profile, now, len(data))
	switch verdict {
	case passed:
	case lost:
		w.counts.Lost++
	case overrun:
		w.counts.Overrun++
	case tooLarge:
		w.counts.TooLarge++
	case linkDown:
		w.counts.Cut++
	}
	for _, at := range due {
		if !w.flight.add(at, data) {
			w.counts.Overrun++
		}
	}
}

// deliver writes packets when they are due, until done is closed.
func (w *forwarder) deliver(done <-chan struct{}) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		wait := w.flush(time.Now())
		var due <-chan time.Time
		if wait >= 0 {
			timer.Reset(wait)
			due = timer.C
		}
		select {
		case <-due:
		case <-w.wake:
		case <-done:
			return
		}
	}
}

// flush delivers all packets that are due. It returns the time until the next one, or a negative
// duration if none is queued.
func (w *forwarder) flush(now time.Time) time.Duration {
	for {
		data, wait := w.next(now)
		if data == nil {
			return wait
		}
		_, _ = w.to.Write(data) // a write to a device that is down is ordinary packet loss
	}
}

// next is like delayQueue.next, but counts packets and drops those that become due while the link is
// down.
func (w *forwarder) next(now time.Time) ([]byte, time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for {
		data, wait := w.flight.next(now)
		switch {
		case data == nil:
			return nil, wait
		case w.profile.Down:
			w.counts.Cut++
		default:
			w.counts.Packets++
			w.counts.Bytes += int64(len(data))
			return data, 0
		}
	}
}
