package control

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/internal/machine/caller"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// maxClients bounds the connections served at a time; more wait to be accepted.
const maxClients = 64

// maxHeaderBytes limits the headers of a request together with its query.
const maxHeaderBytes = 16 << 10

// Timeouts for reading a request, one write, an idle connection and a graceful shutdown.
const (
	readLimit  = 5 * time.Second
	writeLimit = 10 * time.Second
	idleLimit  = 60 * time.Second
	stopLimit  = 5 * time.Second
)

// Options configures a Server.
type Options struct {
	Appliance func() string              // this appliance's name, which may change
	Now       func() time.Time           // nil: time.Now
	Log       *slog.Logger               // required
	Authorize func(syscall.Ucred) Access // decides a client's access; nil: by user and group
	Socket    string                     // its path, for messages
}

// Server answers the API. Routes are registered before Serve is called;
// handlers run concurrently.
type Server struct {
	opts      Options
	mux       *http.ServeMux
	forwarder Forwarder // may be nil
}

// NewServer returns a server without routes.
func NewServer(o Options) *Server {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Authorize == nil {
		o.Authorize = groupAccess
	}
	s := &Server{opts: o, mux: http.NewServeMux()}
	s.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		s.fail(&responder{w: w}, r, problem.Fail(problem.CodeNoSuchRequest, "request", r.Method+" "+shell.Plain(r.URL.Path)))
	})
	return s
}

// ServeHTTP handles one request with the access that WithAccess stored in its context.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	isOwners := r.Header.Get(passphraseHeader) != "" || r.Header.Get(applianceHeader) != ""
	if !isOwners || s.forwarder == nil {
		s.mux.ServeHTTP(w, r)
		return
	}
	if err := s.serveOwner(w, r); err != nil {
		e := *problem.AsError(err)
		e.NotForwarded = true
		s.fail(&responder{w: w}, r, &e)
	}
}

// Serve serves the Unix socket l until ctx is done, then cancels active requests and waits for them. It closes
// l and returns nil after a normal shutdown.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	clients := make(chan struct{}, maxClients)
	srv := &http.Server{
		Handler:        s,
		ReadTimeout:    readLimit,
		IdleTimeout:    idleLimit,
		MaxHeaderBytes: maxHeaderBytes,
		ErrorLog:       slog.NewLogLogger(s.opts.Log.Handler(), slog.LevelWarn),
		BaseContext:    func(net.Listener) context.Context { return ctx },
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			clients <- struct{}{} // blocks the accept loop at the limit
			return s.identify(ctx, c)
		},
		ConnState: func(_ net.Conn, now http.ConnState) {
			if now == http.StateClosed {
				<-clients
			}
		},
	}
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		<-gctx.Done()
		return stop(gctx, srv)
	})
	g.Go(func() error {
		err := srv.Serve(l)
		if errors.Is(err, http.ErrServerClosed) {
			return nil
		}
		return fmt.Errorf("serve socket: %w", err)
	})
	return g.Wait()
}

// stop waits up to stopLimit for active requests, then closes their connections.
func stop(ctx context.Context, srv *http.Server) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopLimit)
	defer cancel()
	if err := srv.Shutdown(ctx); err != nil {
		return srv.Close()
	}
	return nil
}

// identify stores the access of the connecting process in the connection's context.
func (s *Server) identify(ctx context.Context, c net.Conn) context.Context {
	who, err := peerOf(c)
	if err != nil {
		s.opts.Log.Warn("socket client not identified", "err", err)
		return ctx
	}
	ctx = WithRoot(ctx, who.Uid == 0)
	ctx = caller.With(ctx, caller.User{UID: who.Uid, GID: who.Gid})
	return WithAccess(ctx, s.opts.Authorize(*who))
}

// check returns an error if the client has less access than needs.
func (s *Server) check(ctx context.Context, needs Access) error {
	switch has := AccessOf(ctx); {
	case has >= needs:
		return nil
	case has == NoAccess:
		return problem.Fail(problem.CodeSocketDenied, "socket", s.opts.Socket)
	}
	return problem.Fail(problem.CodeReadOnlyUser)
}

// fail sends err as the response, or as the last line of a stream that has started. It logs internal errors
// and ignores the cancellation caused by a disconnected client.
func (s *Server) fail(w *responder, r *http.Request, err error) {
	if r.Context().Err() != nil && errors.Is(err, context.Canceled) {
		return
	}
	e := problem.AsError(err)
	if e.Code == problem.CodeInternal {
		s.opts.Log.Error("request failed", "request", r.Pattern, "err", err)
	}
	if err := w.write(e.Status(), EncodeError(e)); err != nil {
		s.opts.Log.Debug("answer not delivered", "err", err)
	}
}

// responder writes one answer: an object, or lines of objects. It serves one
// request and one goroutine.
type responder struct {
	w     http.ResponseWriter
	begun bool // the header has been sent
}

// write sends and flushes one line, preceded by the HTTP header if it is the first.
func (w *responder) write(status int, line []byte) error {
	client := http.NewResponseController(w.w)
	_ = client.SetWriteDeadline(time.Now().Add(writeLimit)) // test recorders do not support deadlines
	if !w.begun {
		w.begun = true
		w.w.Header().Set("Content-Type", "application/json")
		w.w.WriteHeader(status)
	}
	if _, err := w.w.Write(line); err != nil {
		return fmt.Errorf("write answer: %w", err)
	}
	return client.Flush()
}
