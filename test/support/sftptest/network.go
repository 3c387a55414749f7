package sftptest

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Network is the path to a Server. The zero value is fast and reliable.
type Network struct {
	RoundTrip atomic.Int64 // a time.Duration
	Bandwidth atomic.Int64 // bytes per second in each direction of a connection; 0: unlimited
	CutAfter  atomic.Int64 // if positive, the connection that carries the last of so many bytes is cut
	IsSilent  atomic.Bool  // all data is dropped

	Connections atomic.Int64 // accepted so far
	Downloaded  atomic.Int64 // bytes

	open sync.Map // the net.Conn of each client
}

// Disconnect cuts all connections.
func (n *Network) Disconnect() {
	for key := range n.open.Range {
		if client, ok := key.(net.Conn); ok {
			_ = client.Close()
		}
	}
}

// relay connects a client with a server until either hangs up, or stop is closed.
func (n *Network) relay(client net.Conn, requests io.WriteCloser, answers io.ReadCloser, stop <-chan struct{}) {
	n.Connections.Add(1)
	n.open.Store(client, nil)
	defer n.open.Delete(client)
	ended := make(chan struct{})
	end := sync.OnceFunc(func() { close(ended) })
	var carrying sync.WaitGroup
	carrying.Go(func() { n.carry(requests, client, new(atomic.Int64), end) })
	carrying.Go(func() { n.carry(client, answers, &n.Downloaded, end) })
	select {
	case <-ended:
	case <-stop:
	}
	for _, side := range []io.Closer{client, requests, answers} {
		_ = side.Close()
	}
	carrying.Wait()
}

// carry copies one direction, and delays it.
func (n *Network) carry(to io.Writer, from io.Reader, count *atomic.Int64, end func()) {
	type packet struct {
		data []byte
		due  time.Time
	}
	inFlight := make(chan packet, 1<<14)
	var delivering sync.WaitGroup
	defer delivering.Wait()
	defer close(inFlight)
	delivering.Go(func() {
		defer end()
		for p := range inFlight {
			<-time.After(time.Until(p.due))
			if _, err := to.Write(p.data); err != nil {
				end()
			}
		}
	})
	buf := make([]byte, 64<<10)
	for {
		size, err := from.Read(buf)
		isCut := n.CutAfter.Load() > 0 && n.CutAfter.Add(-int64(size)) <= 0
		if err != nil || isCut {
			return
		}
		if bandwidth := n.Bandwidth.Load(); bandwidth > 0 { // here, so that the sender has to wait
			<-time.After(time.Duration(size) * time.Second / time.Duration(bandwidth))
		}
		if !n.IsSilent.Load() {
			count.Add(int64(size))
			inFlight <- packet{append([]byte(nil), buf[:size]...), time.Now().Add(time.Duration(n.RoundTrip.Load() / 2))}
		}
	}
}
