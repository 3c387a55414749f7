package sftp

import (
	"bytes"
	"net"
	"sync"
)

const maxGreeting = 255 // bytes; see RFC 4253, section 4.2

// greetedConn remembers the first bytes from a server. They name its software, which package ssh tells only after a login.
type greetedConn struct {
	net.Conn

	mu       sync.Mutex
	greeting []byte
}

func (c *greetedConn) Read(buf []byte) (int, error) {
	n, err := c.Conn.Read(buf)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.greeting = append(c.greeting, buf[:min(n, maxGreeting-len(c.greeting))]...)
	return n, err
}

func (c *greetedConn) isProFTPD() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return bytes.HasPrefix(c.greeting, []byte("SSH-2.0-mod_sftp"))
}
