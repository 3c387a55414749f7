package simtcp

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const bufferSize = 256 << 10

// direction is the data on its way from a writer to a reader.
type direction struct {
	mu      sync.Mutex
	data    bytes.Buffer
	ended   error         // what the reader gets after the data
	changed chan struct{} // closed and replaced by every change

	readDeadline, writeDeadline time.Time
}

func newDirection() *direction { return &direction{changed: make(chan struct{})} }

func (d *direction) change(apply func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	apply()
	d.wake()
}

// wake needs d.mu.
func (d *direction) wake() {
	close(d.changed)
	d.changed = make(chan struct{})
}

func (d *direction) end(reason error) {
	d.change(func() {
		if d.ended == nil {
			d.ended = reason
		}
	})
}

// await calls try with d.mu held, until it reports that it is done or the deadline passes.
func (d *direction) await(deadline *time.Time, try func() bool) error {
	for {
		d.mu.Lock()
		until, changed := *deadline, d.changed
		isLate := !until.IsZero() && !time.Now().Before(until)
		isDone := !isLate && try()
		if isDone {
			d.wake()
		}
		d.mu.Unlock()
		switch {
		case isLate:
			return os.ErrDeadlineExceeded
		case isDone:
			return nil
		case until.IsZero():
			<-changed
		default:
			select {
			case <-changed:
			case <-time.After(time.Until(until)):
			}
		}
	}
}

type conn struct {
	local, remote netip.AddrPort
	in, out       *direction
	tap           func(netip.Addr, []byte) // may be nil
	isClosed      atomic.Bool
}

func (c *conn) Read(p []byte) (n int, err error) {
	timeout := c.in.await(&c.in.readDeadline, func() bool {
		switch {
		case c.isClosed.Load():
			err = net.ErrClosed
		case c.in.data.Len() > 0:
			n, err = c.in.data.Read(p)
		default:
			err = c.in.ended
		}
		return n > 0 || err != nil || len(p) == 0
	})
	if timeout != nil {
		return 0, timeout
	}
	if c.tap != nil {
		c.tap(c.local.Addr(), p[:n])
	}
	return n, err
}

func (c *conn) Write(p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		timeout := c.out.await(&c.out.writeDeadline, func() bool {
			if c.out.ended != nil {
				err = syscall.EPIPE
				return true
			}
			room := min(bufferSize-c.out.data.Len(), len(p)-n)
			c.out.data.Write(p[n : n+room])
			n += room
			return room > 0
		})
		if timeout != nil {
			return n, timeout
		}
	}
	return n, err
}

// CloseWrite ends the outgoing direction after the data that has been written.
func (c *conn) CloseWrite() error {
	c.out.end(io.EOF)
	return nil
}

func (c *conn) Close() error {
	c.isClosed.Store(true)
	c.in.end(net.ErrClosed)
	return c.CloseWrite()
}

func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.local) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.change(func() { c.in.readDeadline = t })
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.change(func() { c.out.writeDeadline = t })
	return nil
}

func (c *conn) SetDeadline(t time.Time) error {
	_ = c.SetReadDeadline(t) // cannot fail
	return c.SetWriteDeadline(t)
}
