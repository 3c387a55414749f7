package stream

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/stream/wire"
)

// A tunnel carries one QUIC control connection over TCP, for networks that block UDP. After the
// header and the status (see tcpConn), each side sends frames until the connection ends:
//
//	u16 length, 1 to 1452, big endian
//	one QUIC packet of that length
//
// Like a router, a tunnel drops packets when its queue is full.
const (
	maxTunnelled = 1452 // largest packet that quic-go reads; control connections use at most 1200 bytes
	tunnelQueue  = 32   // maximum packets waiting to be written
)

func tunnelHeader() []byte { return []byte{wire.StreamMark, byte(wire.KindTunnel)} }

// tunnel is the net.PacketConn of a dedicated quic.Transport. ReadFrom must be called from one
// goroutine; the other methods may be called from any.
type tunnel struct {
	tcpConn   *tcpConn
	transport *quic.Transport
	queue     chan []byte   // whole frames
	over      chan struct{} // closed when nothing more will be queued
	unread    chan struct{} // closed when the transport stops reading
	stop      sync.Once     // closes unread
	written   sync.WaitGroup
}

// newTunnel starts a tunnel over c and takes ownership of c.
func newTunnel(c *tcpConn) *tunnel {
	c.tunnel.Store(true)
	tuneForTunnel(c.raw)
	t := &tunnel{tcpConn: c, queue: make(chan []byte, tunnelQueue), over: make(chan struct{}), unread: make(chan struct{})}
	t.transport = &quic.Transport{Conn: t, ConnContext: onlyOnce()}
	t.written.Go(t.write)
	return t
}

// onlyOnce returns a ConnContext function that admits a single connection. Further connections
// would bypass the endpoint's handshake limits.
func onlyOnce() func(context.Context, *quic.ClientInfo) (context.Context, error) {
	var taken atomic.Bool
	return func(ctx context.Context, _ *quic.ClientInfo) (context.Context, error) {
		if taken.Swap(true) {
			return nil, errors.New("a tunnel carries one connection")
		}
		return ctx, nil
	}
}

// end closes t and the QUIC connection inside it, allowing closeGrace for queued packets to be sent.
func (t *tunnel) end() {
	_ = t.transport.Close()                                        // always nil
	_ = t.tcpConn.raw.SetWriteDeadline(time.Now().Add(closeGrace)) // fails only if already closed
	close(t.over)
	t.written.Wait()
	t.tcpConn.shutdown()
	t.tcpConn.cut()
}

// write sends queued packets until the tunnel has ended and the queue is empty.
func (t *tunnel) write() {
	for {
		select {
		case frame := <-t.queue:
			if _, err := t.tcpConn.Write(frame); err != nil {
				return // ReadFrom fails too, or the connection times out
			}
		case <-t.over:
			if len(t.queue) == 0 {
				return
			}
		}
	}
}

// WriteTo queues a packet, or drops it. It never blocks and never fails.
func (t *tunnel) WriteTo(p []byte, _ net.Addr) (int, error) {
	if len(p) == 0 || len(p) > maxTunnelled {
		return len(p), nil
	}
	frame := append(binary.BigEndian.AppendUint16(make([]byte, 0, 2+len(p)), uint16(len(p))), p...)
	select {
	case t.queue <- frame:
	default:
	}
	return len(p), nil
}

// ReadFrom reads one packet. Any error leaves the tunnel unusable.
func (t *tunnel) ReadFrom(p []byte) (int, net.Addr, error) {
	n, err := readPacket(t.tcpConn, p)
	if errors.Is(err, io.EOF) {
		t.awaitClose()
	}
	if err != nil {
		// Wrap the error so that quic-go does not treat a TCP timeout as temporary and retry.
		return 0, nil, fmt.Errorf("tunnel: %w", err)
	}
	return n, t.tcpConn.RemoteAddr(), nil
}

// awaitClose waits briefly for the QUIC connection to process the remaining packets and close. The
// last packet carries the close reason.
func (t *tunnel) awaitClose() {
	select {
	case <-t.unread:
	case <-time.After(closeGrace):
	}
}

// readPacket reads one frame into p. The error wraps wire.ErrBadStream if the length is invalid.
func readPacket(r io.Reader, p []byte) (int, error) {
	var head [2]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, err
	}
	n := int(binary.BigEndian.Uint16(head[:]))
	if n == 0 || n > maxTunnelled || n > len(p) {
		return 0, fmt.Errorf("packet of %d bytes: %w", n, wire.ErrBadStream)
	}
	_, err := io.ReadFull(r, p[:n])
	return n, wire.NoEOF(err)
}

// LocalAddr returns the local address of the TCP connection.
func (t *tunnel) LocalAddr() net.Addr { return t.tcpConn.LocalAddr() }

// Close does nothing: see end.
func (t *tunnel) Close() error { return nil }

// SetReadDeadline also marks reading as stopped, because quic-go calls it only for that purpose.
func (t *tunnel) SetReadDeadline(at time.Time) error {
	t.stop.Do(func() { close(t.unread) })
	return t.tcpConn.raw.SetReadDeadline(at)
}

// SetWriteDeadline does nothing, as WriteTo does not block.
func (t *tunnel) SetWriteDeadline(time.Time) error { return nil }

// SetDeadline is equivalent to SetReadDeadline.
func (t *tunnel) SetDeadline(at time.Time) error { return t.SetReadDeadline(at) }

// SetReadBuffer does nothing: without it quic-go would print a warning.
func (t *tunnel) SetReadBuffer(int) error { return nil }

// SetWriteBuffer is like SetReadBuffer.
func (t *tunnel) SetWriteBuffer(int) error { return nil }
