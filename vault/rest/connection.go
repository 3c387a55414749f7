package rest

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"
)

// Dialer opens a connection. An error that wraps backend.ErrDenied is not retried.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

const (
	// stallLimit is how long a connection may make no progress. It allows for the socket's buffer to drain slowly.
	stallLimit = 5 * time.Minute
	// askFirstAbove is the size from which an upload waits for the server's consent, so that a refusal is cheap and is
	// not lost in a broken connection.
	askFirstAbove = 256 << 10
)

// newConnections returns a pool of HTTP/1.1 connections. With HTTP/2, a retry could reuse the connection that stalled.
func newConnections(dial Dialer, trust *tls.Config, maxConnections int) *http.Transport {
	connections := &http.Transport{
		TLSClientConfig:        trust,
		TLSHandshakeTimeout:    time.Minute,
		IdleConnTimeout:        time.Minute,
		ExpectContinueTimeout:  5 * time.Second,
		MaxConnsPerHost:        maxConnections,
		MaxIdleConnsPerHost:    maxConnections,
		MaxResponseHeaderBytes: 64 << 10,
		DisableCompression:     true,
		WriteBufferSize:        64 << 10,
		Protocols:              new(http.Protocols),
	}
	connections.Protocols.SetHTTP1(true)
	if dial == nil {
		dial = (&net.Dialer{Timeout: time.Minute}).DialContext
		connections.Proxy = http.ProxyFromEnvironment
	}
	connections.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return watchedConn{conn}, nil
	}
	return connections
}

// watchedConn fails when no data has moved in either direction for stallLimit.
type watchedConn struct{ net.Conn }

func (c watchedConn) Read(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(stallLimit)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

func (c watchedConn) Write(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(stallLimit)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}
