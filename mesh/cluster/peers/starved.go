package peers

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/cluster/gossip"
)

// An appliance that gets too little CPU time misses the answers of working members. Its timeouts then say nothing
// about them, and acting on them would add to the load.
const (
	// maxLateness is the delay of a poll that shows starvation. It would make a probe fail.
	maxLateness = gossip.ProbeTimeout
	// starvedFor is how long a late poll counts. It outlasts the timeouts that were running.
	starvedFor = 10 * time.Second

	// A starved appliance starts a few background dials, and then one per interval.
	starvedDialBurst    = 2
	starvedDialInterval = 5 * time.Second
)

// punctuality records when the polls of WatchPeers were late. It is safe for concurrent use.
type punctuality struct {
	mu     sync.Mutex
	next   time.Time // the latest time at which the next poll is due; zero before the first
	lateAt time.Time // zero if none was late
}

// note records the start of a poll.
func (p *punctuality) note(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isOverdue(now) {
		p.lateAt = now
	}
	p.next = now.Add(pollInterval)
}

// isOverdue reports whether the next poll is late already. The caller holds mu.
func (p *punctuality) isOverdue(now time.Time) bool {
	return !p.next.IsZero() && now.Sub(p.next) > maxLateness
}

// WasStarved reports whether this appliance has fallen behind its own timers within the given time.
func (s *Set) WasStarved(within time.Duration) bool {
	p, now := &s.punctuality, time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isOverdue(now) || now.Sub(p.lateAt) < within
}

// IsStarved reports whether this appliance is too slow at present to conclude anything from a short silence.
func (s *Set) IsStarved() bool { return s.WasStarved(starvedFor) }

// MayContact reports whether background work may send to a peer now. A starved appliance rations new connections,
// because many handshakes at once would all time out and start again. Runs and commands need not ask.
func (s *Set) MayContact(id certs.ID) bool {
	return !s.IsStarved() || s.Connected(id) || s.starvedDials.Allow()
}

var errRationed = errors.New("this appliance is too slow for another connection")

// rationedNetwork applies MayContact to gossip.
type rationedNetwork struct {
	gossip.Network
	set *Set
}

func (n rationedNetwork) SendPacket(to certs.ID, b []byte) {
	if n.set.MayContact(to) {
		n.Network.SendPacket(to, b)
	}
}

func (n rationedNetwork) OpenGossip(ctx context.Context, to certs.ID) (net.Conn, error) {
	if !n.set.MayContact(to) {
		return nil, errRationed
	}
	return n.Network.OpenGossip(ctx, to)
}
