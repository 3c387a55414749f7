package host

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	headerTimeout  = 10 * time.Second
	idleTimeout    = 2 * time.Minute // longer than a guest keeps an idle connection
	maxHeaderBytes = 4 << 10
)

// ServeConn answers the HTTP requests on one authenticated connection, until it ends or ctx is done. It closes conn.
func ServeConn(ctx context.Context, conn net.Conn, handler http.Handler) {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	ended := make(chan struct{})
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			// The handler renews these while data moves. They also bound the reading of a body that it has refused.
			connection := http.NewResponseController(w)
			if r.ContentLength != 0 {
				_ = connection.SetReadDeadline(time.Now().Add(stallLimit)) // fails only on a closed connection
			}
			_ = connection.SetWriteDeadline(time.Now().Add(stallLimit))
			handler.ServeHTTP(w, r)
			_ = connection.SetWriteDeadline(time.Now().Add(stallLimit))
		}),
		ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeaderBytes,
		DisableGeneralOptionsHandler: true,
		BaseContext:                  func(net.Listener) context.Context { return ctx },
		ErrorLog:                     slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug),
		ConnState: func(_ net.Conn, state http.ConnState) {
			if state == http.StateClosed {
				close(ended)
			}
		},
	}
	_ = server.Serve(&singleListener{conn: plainConn{conn}, ended: ended}) // always the listener's end
}

// plainConn hides TLS from package http, which would refuse a protocol name that it does not know.
type plainConn struct{ net.Conn }

// singleListener yields one connection, and ends when that has been served.
type singleListener struct {
	conn  net.Conn
	once  sync.Once
	ended <-chan struct{}
}

func (l *singleListener) Accept() (conn net.Conn, err error) {
	l.once.Do(func() { conn = l.conn })
	if conn != nil {
		return conn, nil
	}
	<-l.ended
	return nil, net.ErrClosed
}

func (l *singleListener) Close() error   { return nil }
func (l *singleListener) Addr() net.Addr { return l.conn.LocalAddr() }
