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

// bufferedConn buffers the socket underneath a TLS connection. Reads are always buffered; writes
// are buffered only between hold and flush. Read and Write may be called concurrently.
type bufferedConn struct {
	net.Conn
	reader *bufio.Reader

	mu      sync.Mutex
	writer  *bufio.Writer
	holding bool
}

func newBufferedConn(conn net.Conn) *bufferedConn {
	return &bufferedConn{
		Conn:   conn,
		reader: bufio.NewReaderSize(conn, tcpBufferSize),
		writer: bufio.NewWriterSize(conn, tcpBufferSize),
	}
}

func (b *bufferedConn) Read(p []byte) (int, error) { return b.reader.Read(p) }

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
	return b.writer.Flush()
}

func (b *bufferedConn) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n, err := b.writer.Write(p)
	if err == nil && !b.holding {
		err = b.writer.Flush()
	}
	return n, err
}

// SetWriteDeadline does nothing. crypto/tls allows 5 s for its close_notify alert, which is too
// short on a slow, saturated path. tcpConn sets its own deadlines on the raw socket.
func (b *bufferedConn) SetWriteDeadline(time.Time) error { return nil }
