package gossip

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"btrmesh/certs"
)

const (
	packetQueue = 256 // incoming packets buffered for memberlist
	maxStreams  = 64  // concurrent incoming streams; memberlist would allow 128 of 20 MiB each

	// prefixSize is the number of mesh ID bytes sent at the start of every packet and by
	// the side that opens a stream. The prefix separates meshes that have members in
	// common.
	prefixSize = 8
)

// transport carries memberlist's packets and streams over the Network, addressed by
// node name. It accepts only input that comes from a member, is for this mesh and has
// valid framing; memberlist parses the contents. It is safe for concurrent use.
type transport struct {
	c           Config
	dial        func(to certs.ID, timeout time.Duration) (net.Conn, error) // set by serve
	packets     chan *memberlist.Packet
	streams     chan net.Conn
	streamSlots chan struct{} // semaphore that limits incoming streams
	ended       atomic.Bool
	names       names
}

var _ memberlist.NodeAwareTransport = (*transport)(nil)

func newTransport(c Config) *transport {
	return &transport{
		c: c, packets: make(chan *memberlist.Packet, packetQueue), streams: make(chan net.Conn),
		streamSlots: make(chan struct{}, maxStreams),
	}
}

// serve ties the lifetime of outgoing streams to ctx. It must be called once, before
// the memberlist is created.
func (t *transport) serve(ctx context.Context) {
	t.dial = func(to certs.ID, timeout time.Duration) (net.Conn, error) {
		opening, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		raw, err := t.c.Network.OpenGossip(opening, to)
		if err != nil {
			return nil, err
		}
		_ = raw.SetWriteDeadline(time.Now().Add(timeout)) // if this fails, so does the write
		if _, err := raw.Write(t.prefix()); err != nil {
			_ = raw.Close() // the write error takes precedence
			return nil, err
		}
		return newConn(ctx, raw, replies), nil
	}
}

func (t *transport) prefix() []byte {
	mesh := t.c.Mesh()
	return mesh[:prefixSize]
}

// Packet delivers a packet received from a member and takes ownership of b. It never
// blocks. addr is used only for logging.
func (g *Gossip) Packet(from certs.ID, addr netip.AddrPort, b []byte) {
	body, ok := bytes.CutPrefix(b, g.transport.prefix())
	if !ok || !g.c.IsMember(from) || !packetAllowed(body) {
		return
	}
	select {
	case g.transport.packets <- &memberlist.Packet{Buf: body, From: net.UDPAddrFromAddrPort(addr), Timestamp: time.Now()}:
	default: // the queue is full; the protocol tolerates packet loss
	}
}

// Stream serves a stream that a member opened, until the exchange ends or ctx is done.
// It then closes raw.
func (g *Gossip) Stream(ctx context.Context, from certs.ID, raw net.Conn) {
	c := newConn(ctx, raw, requests)
	defer func() { _ = c.Close() }() // safe even if memberlist has closed it
	t := g.transport
	select {
	case t.streamSlots <- struct{}{}:
		defer func() { <-t.streamSlots }()
	default:
		return
	}
	prefix := make([]byte, prefixSize)
	_ = raw.SetReadDeadline(time.Now().Add(streamTimeout)) // if this fails, so does the read
	if _, err := io.ReadFull(raw, prefix); err != nil || !t.c.IsMember(from) || !bytes.Equal(prefix, t.prefix()) {
		return
	}
	select {
	case t.streams <- c:
		<-c.ended
	case <-ctx.Done():
	}
}

// conn wraps a stream for memberlist and checks its input with streamLimit. Only one
// goroutine may read from it.
type conn struct {
	net.Conn
	in      *bufio.Reader
	allowed []message // accepted message types
	checked io.Reader // nil until the first message has been checked
	end     context.CancelFunc
	ended   <-chan struct{}
}

// newConn wraps raw, which is closed when the conn is closed or ctx is done.
func newConn(ctx context.Context, raw net.Conn, allowed []message) *conn {
	ctx, end := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { _ = raw.Close() }) // interrupts memberlist's pending I/O
	return &conn{Conn: raw, in: bufio.NewReader(raw), allowed: allowed, end: end, ended: ctx.Done()}
}

// Read reads from the stream, up to the total that streamLimit allows.
func (c *conn) Read(b []byte) (int, error) {
	if c.checked == nil {
		limit, err := streamLimit(c.in, c.allowed)
		if err != nil {
			return 0, err
		}
		c.checked = io.LimitReader(c.in, limit)
	}
	return c.checked.Read(b)
}

// Close closes the stream. It may be called more than once.
func (c *conn) Close() error {
	c.end()
	return nil
}

var errStarved = errors.New("this appliance is too slow to probe")

// WriteToAddress implements memberlist.NodeAwareTransport. memberlist treats an error as a local fault, and ends
// the probe without suspecting the peer. Only starvation is therefore an error.
func (t *transport) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	if isProbe(b) && t.c.isStarved() {
		return time.Time{}, errStarved
	}
	if id, ok := t.names.idOf(to.Name); ok && !t.ended.Load() && t.c.IsMember(id) {
		t.c.Network.SendPacket(id, slices.Concat(t.prefix(), b))
	}
	return time.Now(), nil
}

// DialAddressTimeout implements memberlist.NodeAwareTransport.
func (t *transport) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if id, ok := t.names.idOf(to.Name); ok && t.c.IsMember(id) {
		return t.dial(id, timeout)
	}
	return nil, fmt.Errorf("dial %q: %w", to.Name, errForeign)
}

// WriteTo and DialTimeout implement memberlist.Transport. They send nothing, because
// members can be reached only by name.
func (t *transport) WriteTo([]byte, string) (time.Time, error) { return time.Now(), nil }

func (t *transport) DialTimeout(string, time.Duration) (net.Conn, error) {
	return nil, errForeign
}

// PacketCh, StreamCh, FinalAdvertiseAddr and Shutdown implement memberlist.Transport, too.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }
func (t *transport) StreamCh() <-chan net.Conn           { return t.streams }
func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return placeholderIP(), placeholderPort, nil
}

func (t *transport) Shutdown() error {
	t.ended.Store(true)
	return nil
}
