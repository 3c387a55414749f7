package certs

import (
	"context"
	"crypto/tls"
	"net"
	"strings"
	"testing"
	"time"
)

// connResult is the outcome of a handshake on one side of a connection.
type connResult struct {
	state tls.ConnectionState
	err   error
}

// connect runs a handshake and sends one byte from the server to the client, because a
// client learns whether it was accepted only by reading.
func connect(t *testing.T, client, server *tls.Config) (c, s connResult) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	near, far := loopback(t)
	done := make(chan struct{})
	go func() {
		defer close(done)
		s = finish(ctx, far, tls.Server(far, server), func(conn *tls.Conn) error {
			_, err := conn.Write([]byte("!"))
			return err
		})
	}()
	c = finish(ctx, near, tls.Client(near, client), func(conn *tls.Conn) error {
		_, err := conn.Read(make([]byte, 1))
		return err
	})
	<-done
	return c, s
}

// loopback returns a TCP connection pair. A net.Pipe would block when both ends write.
func loopback(t *testing.T) (near, far net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	near, err = net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if far, err = l.Accept(); err != nil {
		t.Fatal(err)
	}
	return near, far
}

func finish(ctx context.Context, raw net.Conn, conn *tls.Conn, talk func(*tls.Conn) error) connResult {
	defer func() { _ = raw.Close() }()
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	defer stop()
	err := conn.HandshakeContext(ctx)
	if err == nil {
		err = talk(conn)
	}
	return connResult{conn.ConnectionState(), err}
}

func members(list ...*Identity) func(ID) bool {
	return func(id ID) bool {
		for _, i := range list {
			if i.ID() == id {
				return true
			}
		}
		return false
	}
}

func open(isOpen bool) func() bool { return func() bool { return isOpen } }

func wantOpen(t *testing.T, c, s connResult, client, server *Identity, alpn string) {
	t.Helper()
	if c.err != nil || s.err != nil {
		t.Fatalf("client: %v; server: %v", c.err, s.err)
	}
	for _, e := range []struct {
		connResult
		peer *Identity
	}{{c, server}, {s, client}} {
		id, err := PeerID(e.state)
		if err != nil || id != e.peer.ID() || e.state.NegotiatedProtocol != alpn || e.state.Version != tls.VersionTLS13 {
			t.Errorf("peer %s, want %s; protocol %q, want %q; %v", id, e.peer.ID(), e.state.NegotiatedProtocol, alpn, err)
		}
	}
}

// wantRefused checks that both ends failed and that the refuser's error contains why.
func wantRefused(t *testing.T, refuser, refused connResult, why string) {
	t.Helper()
	if refuser.err == nil || !strings.Contains(refuser.err.Error(), why) {
		t.Errorf("refused with %v, want %q", refuser.err, why)
	}
	if refused.err == nil {
		t.Error("the rejected side got no error")
	}
}
