package stream

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/internal/jitter"
	"btrmesh/stream/wire"
)

// maxPacket is the size limit for a gossip packet. A packet is sent without a header as a datagram
// (RFC 9221) on the control connection. If it does not fit, it is sent on a unidirectional stream:
//
//	u8 wire.StreamMark, u8 wire.KindPacket, then the packet until the end of the stream
const maxPacket = 64 << 10 // bytes

const (
	packetQueue   = 16              // maximum queued packets per peer
	packetTimeout = 5 * time.Second // for sending a packet on a stream
	redialAfter   = time.Second     // average delay after a failed dial
)

// outbox queues outgoing packets per peer. It is safe for concurrent use.
type outbox struct {
	mu     sync.Mutex
	queues map[certs.ID]chan []byte
	start  func(certs.ID, <-chan []byte) bool // starts the sender for a queue; nil before Run
}

// serve enables the outbox. start is called for each new queue and must arrange to drain it.
func (o *outbox) serve(start func(certs.ID, <-chan []byte) bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.queues, o.start = make(map[certs.ID]chan []byte), start
}

// SendPacket sends b to a member, dialling if necessary. Delivery is unreliable and unordered.
// SendPacket never blocks and does not retain b. It silently drops the packet if b exceeds 64 KiB,
// if 16 packets are already queued for the peer, if the peer is unreachable, or if Run has not
// started.
func (e *Endpoint) SendPacket(to certs.ID, b []byte) {
	o := &e.outbox
	o.mu.Lock()
	defer o.mu.Unlock()
	queue, ok := o.queues[to]
	if !ok {
		queue = make(chan []byte, packetQueue)
		if o.start == nil || !o.start(to, queue) {
			return
		}
		o.queues[to] = queue
	}
	if len(b) > maxPacket {
		return
	}
	select {
	case queue <- bytes.Clone(b):
	default:
	}
}

// sendPackets drains the queue of one peer, so a slow or dead peer delays only its own packets. It
// backs off after a failed dial to keep probing a dead peer cheap.
func (e *Endpoint) sendPackets(ctx context.Context, to certs.ID, queue <-chan []byte) {
	var nextDial time.Time
	spread := jitter.New(e.c.Identity.ID(), to)
	for {
		select {
		case b := <-queue:
			if e.conns.best(to) == nil && time.Now().Before(nextDial) {
				continue
			}
			l, _, err := e.link(ctx, to)
			if err != nil {
				nextDial = time.Now().Add(redialAfter/2 + spread.UpTo(redialAfter))
				continue
			}
			_ = l.sendPacket(b) // delivery is best effort
		case <-e.stopped:
			return
		}
	}
}

func (l *link) sendPacket(b []byte) error {
	err := l.conn.SendDatagram(b)
	if _, large := errors.AsType[*quic.DatagramTooLargeError](err); large {
		return l.sendLargePacket(b)
	}
	return err
}

func (l *link) sendLargePacket(b []byte) error {
	s, err := l.conn.OpenUniStream()
	if err != nil {
		return err
	}
	_ = s.SetWriteDeadline(time.Now().Add(packetTimeout)) // cannot fail
	if _, err := s.Write(append([]byte{wire.StreamMark, byte(wire.KindPacket)}, b...)); err != nil {
		s.CancelWrite(quic.StreamErrorCode(wire.CodeCancelled))
		return err
	}
	return s.Close()
}

// acceptPackets receives datagrams until l closes.
func (e *Endpoint) acceptPackets(ctx context.Context, l *link) {
	for {
		b, err := l.conn.ReceiveDatagram(ctx)
		if err != nil || e.takePacket(l, b) != nil {
			return
		}
	}
}

// takePacket passes a member's packet to the Handler. It drops packets that arrive before the
// greeting. An error means that l has been closed.
func (e *Endpoint) takePacket(l *link, b []byte) error {
	if l.greeted.Load() == nil {
		return nil
	}
	if err := e.stillMember(l); err != nil {
		return err
	}
	e.c.Handler.Packet(l.peer, addrPort(l.conn.RemoteAddr()), b)
	return nil
}

// serveLargePacket reads a packet that came on a stream.
func (e *Endpoint) serveLargePacket(l *link, s io.Reader) error {
	b, err := io.ReadAll(io.LimitReader(s, maxPacket+1))
	if err != nil {
		return err
	}
	if len(b) > maxPacket {
		return fmt.Errorf("packet of more than %d bytes: %w", maxPacket, wire.ErrBadStream)
	}
	return e.takePacket(l, b)
}
