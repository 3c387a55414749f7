package shaper

import (
	"fmt"
	"time"
)

// Profile describes the behaviour of one direction of a link. The zero value delivers every packet
// immediately and in order.
type Profile struct {
	Delay time.Duration // one-way latency

	Rate  int64         // bit/s, including IP headers; 0 means unlimited
	Queue time.Duration // maximum queueing delay at Rate before new packets are dropped; 0 means 50 ms

	Loss  float64 // fraction of packets dropped at random, 0 to 1
	Burst float64 // mean number of consecutive losses; 1 or less means independent losses

	Reorder   float64 // fraction of packets delayed so that later ones overtake them
	Duplicate float64 // fraction of packets delivered twice

	MaxSize int  // IP packets with more bytes are dropped silently; 0 means no limit
	Down    bool // drop all packets
}

// defaultQueue applies when Profile.Queue is zero.
const defaultQueue = 50 * time.Millisecond

// check returns an error if the profile is invalid.
func (p Profile) check() error {
	bursty := p.Loss > 0 && p.Loss < 1 && p.Burst > 1
	switch {
	case p.Delay < 0 || p.Queue < 0 || p.Rate < 0 || p.MaxSize < 0:
		return fmt.Errorf("shape %+v: values must not be negative", p)
	case !isProbability(p.Loss) || !isProbability(p.Reorder) || !isProbability(p.Duplicate):
		return fmt.Errorf("shape %+v: probabilities must be between 0 and 1", p)
	case bursty && p.Loss/(p.Burst*(1-p.Loss)) > 1:
		return fmt.Errorf("shape %+v: bursts are too short for this loss rate", p)
	}
	return nil
}

func isProbability(f float64) bool { return f >= 0 && f <= 1 }

// reorderDelay returns the extra delay of a reordered packet. It is long enough for other packets to
// overtake it, but too short to trigger a loss timer.
func (p Profile) reorderDelay() time.Duration { return max(2*time.Millisecond, p.Delay/4) }
