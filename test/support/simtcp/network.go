// Package simtcp simulates TCP for tests in virtual time. Unlike net.Pipe, its connections have addresses, buffers and
// half-close.
package simtcp

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
)

// Network is a set of hosts without latency. It is safe for concurrent use, and the zero value is ready to use.
type Network struct {
	mu        sync.Mutex
	listeners map[netip.AddrPort]*listener
	conns     []*conn
	lastPort  uint16
	drops     func(from, to netip.Addr) bool
	tap       func(at netip.Addr, data []byte)
}

// Drop makes the connection attempts that drops selects go unanswered, as behind a firewall. nil selects none.
func (n *Network) Drop(drops func(from, to netip.Addr) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.drops = drops
}

// Tap passes everything that a host receives on later connections to tap, which must not retain it.
func (n *Network) Tap(tap func(at netip.Addr, data []byte)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.tap = tap
}

// Reset breaks all connections of a host, as its crash does.
func (n *Network) Reset(host netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.conns {
		if c.local.Addr() == host {
			c.in.end(syscall.ECONNRESET)
			c.out.end(syscall.ECONNRESET)
		}
	}
}

// Listen replaces any listener at an address.
func (n *Network) Listen(at netip.AddrPort) net.Listener {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners == nil {
		n.listeners = map[netip.AddrPort]*listener{}
	}
	l := &listener{at: at, queue: make(chan net.Conn), closed: make(chan struct{})}
	n.listeners[at] = l
	return l
}

// Dialer returns a function that opens connections from a host. Nothing answers for an address without a host.
func (n *Network) Dialer(from netip.Addr) func(ctx context.Context, address string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		to, err := netip.ParseAddrPort(address)
		if err != nil {
			return nil, err
		}
		l, near, far := n.connect(from, to)
		if l == nil {
			<-ctx.Done()
			return nil, context.Cause(ctx)
		}
		select {
		case l.queue <- far:
			return near, nil
		case <-l.closed:
			return nil, syscall.ECONNREFUSED
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// connect returns a nil listener if the attempt goes unanswered.
func (n *Network) connect(from netip.Addr, to netip.AddrPort) (l *listener, near, far *conn) {
	const firstPort, ports = 32768, 28000
	n.mu.Lock()
	defer n.mu.Unlock()
	l = n.listeners[to]
	if l == nil || n.drops != nil && n.drops(from, to.Addr()) {
		return nil, nil, nil
	}
	n.lastPort = (n.lastPort + 1) % ports
	source := netip.AddrPortFrom(from, firstPort+n.lastPort)
	up, down := newDirection(), newDirection()
	near = &conn{local: source, remote: to, in: down, out: up, tap: n.tap}
	far = &conn{local: to, remote: source, in: up, out: down, tap: n.tap}
	n.conns = append(slices.DeleteFunc(n.conns, func(c *conn) bool { return c.isClosed.Load() }), near, far)
	return l, near, far
}

type listener struct {
	at     netip.AddrPort
	queue  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.at) }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.queue:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}
