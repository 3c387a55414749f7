package meshtest

import (
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"
)

// mtu is the size of the largest packet that the simulated network carries, in bytes.
const mtu = 1400

// socket is a UDP socket of a cluster. A packet waits in the receiver's queue until it is due. The links of simnet
// pass it through two more goroutines, which is a large part of the cost of an idle hour.
// One goroutine at a time may read; the other methods are safe for concurrent use.
type socket struct {
	cluster *Cluster
	addr    *net.UDPAddr
	due     *time.Timer   // fires when the first packet is due or the deadline passes
	changed chan struct{} // wakes the reader after Close or a new deadline

	mu       sync.Mutex
	queue    []flight // sorted by arrival
	deadline time.Time
	closed   bool
}

// flight is a packet on its way.
type flight struct {
	simnet.Packet
	arrival time.Time
}

// RecvPacket implements simnet.PacketReceiver. Packets with the same arrival time keep their order.
func (s *socket) RecvPacket(p simnet.Packet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	arrival := time.Now().Add(time.Millisecond + time.Duration(s.cluster.Delay.Load()))
	at := len(s.queue)
	for at > 0 && s.queue[at-1].arrival.After(arrival) {
		at--
	}
	s.queue = slices.Insert(s.queue, at, flight{p, arrival})
	if at == 0 {
		s.arm()
	}
}

// arm sets the timer for the reader's next event, if there is one. The caller must hold s.mu.
func (s *socket) arm() {
	next := s.deadline
	if len(s.queue) > 0 && (next.IsZero() || s.queue[0].arrival.Before(next)) {
		next = s.queue[0].arrival
	}
	if !next.IsZero() {
		s.due.Reset(time.Until(next))
	}
}

func (s *socket) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		p, ok, err := s.take()
		if ok || err != nil {
			return copy(b, p.Data), p.From, err
		}
		select {
		case <-s.due.C:
		case <-s.changed:
		}
	}
}

// take returns the next packet if it has arrived. Otherwise it sets the timer.
func (s *socket) take() (p simnet.Packet, ok bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	switch {
	case s.closed:
		return p, false, net.ErrClosed
	case !s.deadline.IsZero() && !now.Before(s.deadline):
		return p, false, os.ErrDeadlineExceeded
	case len(s.queue) == 0 || now.Before(s.queue[0].arrival):
		s.arm()
		return p, false, nil
	}
	p = s.queue[0].Packet
	s.queue[0] = flight{}
	s.queue = s.queue[1:]
	return p, true, nil
}

func (s *socket) WriteTo(b []byte, to net.Addr) (int, error) {
	s.mu.Lock()
	closed := s.closed
	s.mu.Unlock()
	if closed {
		return 0, net.ErrClosed
	}
	if len(b) <= mtu {
		s.cluster.route(simnet.Packet{From: s.addr, To: to, Data: slices.Clone(b)})
	}
	return len(b), nil
}

func (s *socket) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.wake()
	return nil
}

func (s *socket) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deadline = t
	s.wake()
	return nil
}

func (s *socket) wake() {
	select {
	case s.changed <- struct{}{}:
	default: // a wake-up is already pending
	}
}

func (s *socket) LocalAddr() net.Addr              { return s.addr }
func (s *socket) SetDeadline(t time.Time) error    { return s.SetReadDeadline(t) }
func (s *socket) SetWriteDeadline(time.Time) error { return nil } // writes never block

// SetReadBuffer and SetWriteBuffer keep quic-go from warning about small buffers.
func (s *socket) SetReadBuffer(int) error  { return nil }
func (s *socket) SetWriteBuffer(int) error { return nil }
