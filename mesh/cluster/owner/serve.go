package owner

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/event"
)

// Limits of a call.
const (
	handshakeTimeout = 10 * time.Second
	maxHeaderBytes   = 16 << 10
)

// Serve serves a call that a member has opened, if the owner's current key authenticates inside it. It returns when the
// call ends or ctx is done.
func (s *Service) Serve(ctx context.Context, peer certs.ID, stream net.Conn) {
	stored, err := s.Stored()
	if err != nil {
		s.Log.Error("call of the owner refused", "peer", s.Peers.NameOf(peer), "err", err)
		return
	}
	key := stored.Record.KeyID()
	conn := tls.Server(stream, s.Identity.OwnerServer(key))
	handshake, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	if err := conn.HandshakeContext(handshake); err != nil {
		s.Log.Warn("call of the owner refused", "peer", s.Peers.NameOf(peer), "err", err)
		return
	}
	defer s.track(stream, key)()
	call := &oneConn{conn: conn, closed: make(chan struct{})}
	server := &http.Server{
		Handler: s.handler(peer, key), ReadHeaderTimeout: handshakeTimeout, IdleTimeout: 2 * idleTimeout, MaxHeaderBytes: maxHeaderBytes,
		ErrorLog:    slog.NewLogLogger(s.Log.Handler(), slog.LevelDebug),
		BaseContext: func(net.Listener) context.Context { return ctx },
		ConnState: func(_ net.Conn, now http.ConnState) {
			if now == http.StateClosed {
				_ = call.Close() // cannot fail
			}
		},
	}
	defer context.AfterFunc(ctx, func() { _ = stream.Close() })() // the read of the server then fails
	if err := server.Serve(call); !errors.Is(err, net.ErrClosed) {
		s.Log.Warn("call of the owner failed", "peer", s.Peers.NameOf(peer), "err", err)
	}
}

// handler checks the key again for each request, because the passphrase may have changed since the handshake.
func (s *Service) handler(peer, key certs.ID) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.accepts(key) {
			panic(http.ErrAbortHandler) //nolint:forbidigo // net/http recovers it and resets the request
		}
		from := s.Peers.NameOf(peer)
		if isChange(r) {
			event.OwnerRequestReceived(from, describe(r)).Publish(s.Log)
		}
		ctx := context.WithValue(r.Context(), callerKey{}, from)
		if !strings.HasPrefix(r.URL.Path, "/v1/") {
			s.Pages.ServeHTTP(w, r.WithContext(ctx))
			return
		}
		s.API.ServeHTTP(w, r.WithContext(control.WithAccess(ctx, control.ForwardedAccess(r))))
	})
}

// track notes an open call until the result is called.
func (s *Service) track(stream net.Conn, key certs.ID) (untrack func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.serving[stream] = key
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.serving, stream)
	}
}

// endCallsExcept ends the calls of all other keys, which may be following events or downloading.
func (s *Service) endCallsExcept(current certs.ID) {
	s.mu.Lock()
	calls := maps.Clone(s.serving)
	s.mu.Unlock()
	for stream, key := range calls {
		if key != current {
			_ = stream.Close() // it may have ended meanwhile
		}
	}
}

type callerKey struct{}

// CallerOf returns the name of the appliance from which the owner has sent a request. It is empty for a local request.
func CallerOf(ctx context.Context) string {
	name, _ := ctx.Value(callerKey{}).(string)
	return name
}

// oneConn is a listener that accepts one connection, and then waits to be closed.
type oneConn struct {
	conn       net.Conn
	isAccepted bool
	closed     chan struct{}
	closing    sync.Once
}

func (l *oneConn) Accept() (net.Conn, error) {
	if !l.isAccepted {
		l.isAccepted = true
		return l.conn, nil
	}
	<-l.closed
	return nil, net.ErrClosed
}

func (l *oneConn) Close() error {
	l.closing.Do(func() { close(l.closed) })
	return nil
}

func (l *oneConn) Addr() net.Addr { return l.conn.LocalAddr() }
