package stream

import (
	"bufio"
	"net"
	"sync"
	"time"
)

// tcpBufferSize is the maximum number of bytes that one system call reads or writes. Without
// buffering, crypto/tls makes one call per 16 KiB record.
const tcpBufferSize = 128 << 10

// bufferedConn buffers the socket underneath a TLS connection once allocate has been called. Reads are
// then always buffered; writes only between hold and flush. Read and Write may be called concurrently.
type bufferedConn struct {
	net.Conn
	reader *bufio.Reader

	mu      sync.Mutex
	writer  *bufio.Writer
	holding bool
}

func newBufferedConn(conn net.Conn) *bufferedConn {
	b := &bufferedConn{Conn: conn}
	b.allocate()
	return b
}

// allocate starts buffering. It must not run concurrently with another method. The connections of non-members do
// without buffers, because there can be many.
func (b *bufferedConn) allocate() {
	b.reader = bufio.NewReaderSize(b.Conn, tcpBufferSize)
	b.writer = bufio.NewWriterSize(b.Conn, tcpBufferSize)
}

func (b *bufferedConn) Read(p []byte) (int, error) {
	if b.reader == nil {
		return b.Conn.Read(p)
	}
	return b.reader.Read(p)
}

// hold buffers subsequent writes until flush is called.
func (b *bufferedConn) hold() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.holding = true
}

// flush writes the buffered data and stops buffering writes.
func (b *bufferedConn) flush() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.holding = false
	if b.writer == nil {
		return nil
	}
	return b.writer.Flush()
}

func (b *bufferedConn) Write(p []byte) (int, error) {
	if b.writer == nil {
		return b.Conn.Write(p)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	n, err := b.writer.Write(p)
	if err == nil && !b.holding {
		err = b.writer.Flush()
	}
	return n, err
}

// SetWriteDeadline does nothing while b buffers. crypto/tls allows 5 s for its close_notify alert, which is too
// short on a slow, saturated path. tcpConn sets its own deadlines on the raw socket.
func (b *bufferedConn) SetWriteDeadline(t time.Time) error {
	if b.writer == nil {
		return b.Conn.SetWriteDeadline(t)
	}
	return nil
}
