package shaper

import (
	"math/rand/v2"
	"time"
)

// verdict records whether a packet is delivered, or why it is dropped.
type verdict int

const (
	passed   verdict = 0
	lost     verdict = 1 // at random
	overrun  verdict = 2 // the queue was full
	tooLarge verdict = 3
	linkDown verdict = 4 // the link is down
)

// path decides whether and when the packets of one direction are delivered. It reads no clock and does
// no I/O, so the same seed and arrivals give the same results.
type path struct {
	rng  *rand.Rand
	free time.Time // when the rate limiter's queue will be empty
	bad  bool      // in a burst of losses
}

// pass returns the delivery times of a packet of size bytes that arrives at now. A duplicated packet has
// two, and a dropped packet has none.
func (p *path) pass(f Profile, now time.Time, size int) ([]time.Time, verdict) {
	switch {
	case f.Down:
		return nil, linkDown
	case f.MaxSize > 0 && size > f.MaxSize:
		return nil, tooLarge
	case p.loses(f):
		return nil, lost
	}
	left, ok := p.leave(f, now, size)
	if !ok {
		return nil, overrun
	}
	at := left.Add(f.Delay)
	if p.happens(f.Reorder) {
		at = at.Add(f.reorderDelay())
	}
	if p.happens(f.Duplicate) {
		return []time.Time{at, at}, passed
	}
	return []time.Time{at}, passed
}

// loses reports whether to drop the next packet, using the two-state Gilbert model. Loss is the fraction
// of packets in the bad state, and Burst is the mean length of a stay in that state.
func (p *path) loses(f Profile) bool {
	switch {
	case f.Burst <= 1 || f.Loss == 1:
		p.bad = p.happens(f.Loss)
	case p.bad:
		p.bad = !p.happens(1 / f.Burst)
	default:
		p.bad = p.happens(f.Loss / (f.Burst * (1 - f.Loss)))
	}
	return p.bad
}

// happens returns true with the given probability. It draws no random number for zero, so a disabled
// fault does not affect the others.
func (p *path) happens(probability float64) bool {
	return probability > 0 && p.rng.Float64() < probability
}

// leave returns the time at which a packet's last bit leaves the rate limiter, or false if the queue is
// full.
func (p *path) leave(f Profile, now time.Time, size int) (time.Time, bool) {
	if f.Rate == 0 {
		return now, true
	}
	if p.free.Before(now) {
		p.free = now
	}
	queue := f.Queue
	if queue == 0 {
		queue = defaultQueue
	}
	if p.free.Sub(now) > queue {
		return time.Time{}, false
	}
	p.free = p.free.Add(time.Duration(float64(size) * 8 / float64(f.Rate) * float64(time.Second)))
	return p.free, true
}
