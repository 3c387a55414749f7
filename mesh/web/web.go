package web

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"html/template"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/netutil"

	"btrmesh/internal/fail"
	"btrmesh/mesh/api"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

// Where the page is served unless told else, and the word for nowhere.
const (
	defaultPort   = "8485"
	defaultListen = "127.0.0.1:" + defaultPort
	off           = "off"
)

// Bounds of what a browser may ask.
const (
	headTime    = 5 * time.Second
	bodyTime    = 10 * time.Second
	idleTime    = time.Minute
	stopTime    = 2 * time.Second
	mostHead    = 16 << 10
	mostBody    = 64 << 10
	mostClients = 256
)

// Config is what a page needs to know.
type Config struct {
	API         *api.API
	Certificate tls.Certificate // of this appliance, for browsers on other machines
	Zone        func() *time.Location
	Log         *slog.Logger
}

// Server serves the page of one appliance. Safe for concurrent use.
type Server struct {
	Config
	templates map[string]*template.Template // by the name of the view
	handler   http.Handler
	sessions  sessions
	moves     chan chan error // the setting has changed; the answer is whether the page is served there

	mu      sync.Mutex
	address string // where the page is served; empty: nowhere
	problem error  // why
}

// New returns the server of a page.
func New(c Config) *Server {
	s := &Server{Config: c, templates: parse(), sessions: sessions{open: map[string]*session{}}, moves: make(chan chan error)}
	s.handler = s.routes()
	return s
}

// Run serves the page where it is set to be, until ctx is done. That it cannot be served is
// no reason to end: who asks for the page is told why.
func (s *Server) Run(ctx context.Context) error {
	for answer := make(chan error, 1); answer != nil; {
		l, err := s.listen(ctx)
		if err != nil {
			s.Log.Warn("the page is not served", "why", err)
		}
		answer <- err
		answer = s.serve(ctx, l)
	}
	return nil
}

func (s *Server) settings() (state.Page, error) {
	me, err := state.Read(s.API.Store, (*state.Tx).Appliance)
	return me.Page, err
}

func (s *Server) change(change func(*state.Page)) error {
	return s.API.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) { change(&me.Page) })
	})
}

// listen opens the address that is set; nil: it is off. Others than this machine itself are
// spoken to under TLS.
func (s *Server) listen(ctx context.Context) (l net.Listener, err error) {
	set, err := s.settings()
	if err == nil && set.Listen != off {
		l, err = new(net.ListenConfig).Listen(ctx, "tcp", cmp.Or(set.Listen, defaultListen))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.address, s.problem = "", err
	if l == nil {
		return nil, err
	}
	s.address = l.Addr().String()
	l = netutil.LimitListener(l, mostClients) // beneath TLS, or the server does not see who speaks HTTP/2
	if isLocal(s.address) {
		return l, nil
	}
	return tls.NewListener(l, &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{s.Certificate}, NextProtos: []string{"h2", "http/1.1"}}), nil
}

func isLocal(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// serve answers browsers until ctx is done or the page moves, for which somebody waits: next.
func (s *Server) serve(ctx context.Context, l net.Listener) (next chan error) {
	serving, stop := context.WithCancel(ctx)
	srv := &http.Server{
		Handler: s, ReadHeaderTimeout: headTime, ReadTimeout: bodyTime, IdleTimeout: idleTime, MaxHeaderBytes: mostHead,
		ErrorLog: slog.NewLogLogger(s.Log.Handler(), slog.LevelDebug), BaseContext: func(net.Listener) context.Context { return serving },
	}
	var g sync.WaitGroup
	if l != nil {
		g.Go(func() {
			if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
				s.Log.Warn("the page is not served any more", "err", err)
			}
		})
	}
	select {
	case <-ctx.Done():
	case next = <-s.moves:
	}
	stop() // with it end the streams of events
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTime)
	defer cancel()
	if srv.Shutdown(ending) != nil {
		srv.Close() //nolint:errcheck,gosec // it is cut off
	}
	g.Wait()
	return next
}

// SetListen serves the page on another address, or nowhere, from now on.
func (s *Server) SetListen(ctx context.Context, req control.SetWebListen) (control.WebAccess, error) {
	set, err := s.settings()
	if err != nil {
		return control.WebAccess{}, err
	}
	if _, _, err := net.SplitHostPort(req.Listen); req.Listen != off && err != nil {
		return control.WebAccess{}, fail.BadAddress(req.Listen)
	}
	if req.Listen != off && !isLocal(req.Listen) && set.Password.Hash == nil {
		return control.WebAccess{}, fail.WebPasswordNeeded(req.Listen)
	}
	if err := s.move(ctx, req.Listen); err != nil {
		return control.WebAccess{}, fail.WebOff(errors.Join(err, s.move(ctx, set.Listen)).Error())
	}
	s.Log.Info("the page is served elsewhere", "listen", req.Listen)
	return s.access()
}

// move sets another address, and returns why the page cannot be served there.
func (s *Server) move(ctx context.Context, to string) error {
	if err := s.change(func(p *state.Page) { p.Listen = to }); err != nil {
		return err
	}
	answer := make(chan error, 1)
	select {
	case s.moves <- answer:
		return <-answer
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// access says where the page is.
func (s *Server) access() (control.WebAccess, error) {
	s.mu.Lock()
	at, problem := s.address, s.problem
	s.mu.Unlock()
	switch {
	case problem != nil:
		return control.WebAccess{}, fail.WebOff(problem.Error())
	case at == "":
		return control.WebAccess{Listen: off}, nil
	case isLocal(at):
		return control.WebAccess{Listen: at, URL: "http://" + at + "/"}, nil
	}
	host, port, _ := net.SplitHostPort(at)
	if net.ParseIP(host).IsUnspecified() {
		host = cmp.Or(s.API.Address(), s.API.Name())
	}
	fingerprint := strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(s.Certificate.Certificate[0])), " ", ":")
	return control.WebAccess{Listen: at, URL: "https://" + net.JoinHostPort(host, port) + "/", Fingerprint: fingerprint}, nil
}
