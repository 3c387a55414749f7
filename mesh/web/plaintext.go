package web

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
)

// tlsHandshake is the first byte that a TLS client sends.
const tlsHandshake = 0x16

// redirectingListener lies below a TLS listener. It sends browsers that speak plain HTTP to the same URL with HTTPS.
type redirectingListener struct {
	net.Listener
	allowsHost func(host string) bool
}

func (l redirectingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &redirectingConn{Conn: conn, in: bufio.NewReader(conn), allowsHost: l.allowsHost}, nil
}

// redirectingConn decides in its first Read, so a silent client does not delay others, and the handshake's deadline applies.
type redirectingConn struct {
	net.Conn
	in         *bufio.Reader
	allowsHost func(host string) bool
	isTLS      bool
}

func (c *redirectingConn) Read(p []byte) (int, error) {
	if !c.isTLS {
		first, err := c.in.Peek(1)
		if err != nil {
			return 0, err
		}
		if first[0] != tlsHandshake {
			return 0, c.redirect()
		}
		c.isTLS = true
	}
	return c.in.Read(p)
}

// redirect answers one plain request. It returns io.EOF if that succeeded.
func (c *redirectingConn) redirect() error {
	r, err := http.ReadRequest(bufio.NewReader(io.LimitReader(c.in, maxHeaderBytes)))
	if err != nil {
		return fmt.Errorf("read plain HTTP request: %w", err)
	}
	answer := http.Response{ProtoMajor: 1, ProtoMinor: 1, Close: true, Request: r, Header: http.Header{}}
	if c.allowsHost(r.Host) {
		secure := url.URL{Scheme: "https", Host: r.Host, Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: r.URL.RawQuery}
		answer.StatusCode = http.StatusFound // not permanent, because the address may return to plain HTTP on loopback
		answer.Header.Set("Location", secure.String())
	} else {
		answer.StatusCode = http.StatusForbidden
		answer.Header.Set("Content-Type", "text/plain; charset=utf-8")
		answer.Body = io.NopCloser(strings.NewReader(hostRefusal))
		answer.ContentLength = int64(len(hostRefusal))
	}
	if err := answer.Write(c.Conn); err != nil {
		return fmt.Errorf("redirect to HTTPS: %w", err)
	}
	return io.EOF
}
