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
	"sync/atomic"
	"time"

	"golang.org/x/net/netutil"

	"btrmesh/files/preview"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/memory"
	"btrmesh/internal/problem"
	"btrmesh/mesh/api"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/login"
	"btrmesh/state"
)

// The default listen address, and the setting that disables the web UI.
const (
	defaultPort   = "8485"
	defaultListen = "127.0.0.1:" + defaultPort
	off           = "off"
)

// Timeouts and limits of the HTTP server.
const (
	headerTimeout   = 5 * time.Second
	readTimeout     = 10 * time.Second
	idleTimeout     = time.Minute
	startTimeout    = 5 * time.Second
	shutdownTimeout = 2 * time.Second
	maxHeaderBytes  = 16 << 10
	maxBodyBytes    = 4 << 20 // fits a URL-encoded configuration for apply, and a page of selected files
	maxLoginBytes   = 64 << 10
	maxClients      = 256
)

// Config holds the dependencies of a Server.
type Config struct {
	API         *api.API
	Certificate tls.Certificate // the appliance's certificate, used on non-loopback addresses
	Zone        func() *time.Location
	Log         *slog.Logger
	Settings    Settings
	Memory      *memory.Budget
	// Announce receives the URL for other appliances after each change of the listen address. It may be nil.
	Announce func(url string)
	// TestAlerts sends a test alert and returns the channels that took it. It may be nil.
	TestAlerts func(context.Context, control.None) ([]string, error)
}

// Server serves the web UI of one appliance. It is safe for concurrent use.
type Server struct {
	Config
	templates func() map[string]*template.Template // by the name of the view; parsed for the first page
	handler   http.Handler
	pages     http.Handler // the views alone, for live updates
	sessions  *login.Sessions[browserState]
	jobs      jobs
	previews  *preview.Renderer
	moves     chan chan error // asks Run to apply a new listen address and reply with the result
	started   chan struct{}   // closed after the first attempt to listen

	nextURL    atomic.Pointer[string] // of the address that the web UI is about to move to; may be nil
	openShares openShares
	searches   fileSearches
	clicks     clicks
	visitors   visitors

	mu      sync.Mutex
	address string // current listen address; empty if not listening
	problem error  // error of the last attempt to listen
}

// New returns a Server. Call Run to start listening.
func New(c Config) *Server {
	s := &Server{
		Config: c, jobs: jobs{now: c.API.Now, store: c.API.Store, log: c.Log},
		previews: preview.NewRenderer(c.Memory), moves: make(chan chan error), started: make(chan struct{}),
	}
	s.templates = sync.OnceValue(func() map[string]*template.Template { return parseTemplates(c.Settings.BasePath, s.webRoot, s.plain) })
	stored, err := state.Read(c.API.Store, (*state.Tx).Web)
	if err != nil {
		c.Log.Warn("web UI sessions and jobs not read", "err", err)
	}
	s.sessions = login.NewSessions[browserState](c.API.Store, stored.Sessions, c.API.Now, c.Log)
	s.jobs.load(stored.Jobs)
	s.pages = s.loggedIn(s.viewRoutes())
	s.handler = s.routes()
	return s
}

// Run serves the web UI on the configured address until ctx is done. A failure to listen is not
// fatal: it is logged, and Link returns it.
func (s *Server) Run(ctx context.Context) error {
	s.jobs.watch(ctx.Err)
	defer s.sessions.Close()
	defer s.jobs.stop()
	defer s.searches.stop()
	defer s.clicks.stop()
	announce := sync.OnceFunc(func() { close(s.started) })
	for answer := make(chan error, 1); answer != nil; {
		hadOwner := s.hasOwner()
		l, err := s.listen(ctx)
		if err != nil {
			s.Log.Warn("cannot start web UI", "why", err)
		}
		s.setListener(l, err)
		if s.Announce != nil {
			s.announce(l)
		}
		announce()
		answer <- err
		answer = s.serve(ctx, l, err != nil && !hadOwner)
	}
	return nil
}

func (s *Server) stored() (state.Page, error) {
	me, err := state.Read(s.API.Store, (*state.Tx).Appliance)
	return me.Page, err
}

func (s *Server) change(change func(*state.Page)) error {
	return s.API.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) { change(&me.Page) })
	})
}

// hasPassword reports whether a browser can log in without a link.
func (s *Server) hasPassword(stored state.Page) bool {
	return stored.Password.Hash != nil || s.hasOwner()
}

// listen opens the configured address. The listener is nil if the web UI is disabled.
func (s *Server) listen(ctx context.Context) (net.Listener, error) {
	set, err := s.stored()
	address := cmp.Or(s.Settings.Listen, set.Listen, defaultListen)
	if err != nil || address == off {
		return nil, err
	}
	if s.Settings.Listen != "" && !isLocal(address) && !s.hasPassword(set) {
		return nil, fail.WebPasswordNeeded(address)
	}
	config, err := s.tlsConfig()
	if err != nil {
		return nil, err
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, fail.Listen(err)
	}
	if s.Settings.answersOnlyNearby(set) {
		l = &nearbyListener{Listener: l, log: s.Log}
	}
	l = netutil.LimitListener(l, maxClients) // below TLS: the server needs a *tls.Conn to detect HTTP/2
	if s.Settings.usesTLS(l.Addr().String()) {
		l = tls.NewListener(redirectingListener{l, s.allowsHost}, config)
	}
	return l, nil
}

// setListener records the result of listen.
func (s *Server) setListener(l net.Listener, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.address, s.problem = "", err
	if l != nil {
		s.address = l.Addr().String()
	}
}

func isLocal(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// serve handles requests until ctx is done or the listen address changes. After a change it
// returns the channel on which the requester awaits the result. With untilOwned, a claim counts as a change, because
// the configured address may have been waiting for a password.
func (s *Server) serve(ctx context.Context, l net.Listener, untilOwned bool) (next chan error) {
	serving, stop := context.WithCancel(ctx)
	srv := &http.Server{
		Handler: s, ReadHeaderTimeout: headerTimeout, ReadTimeout: readTimeout, IdleTimeout: idleTimeout,
		MaxHeaderBytes: maxHeaderBytes,
		ErrorLog:       slog.NewLogLogger(s.Log.Handler(), slog.LevelDebug),
		BaseContext:    func(net.Listener) context.Context { return serving },
	}
	var g sync.WaitGroup
	if l != nil {
		g.Go(func() {
			if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
				s.Log.Warn("web UI stopped", "err", err)
			}
		})
	}
	owned := make(chan struct{})
	if untilOwned {
		g.Go(func() {
			if s.awaitOwner(serving) {
				close(owned)
			}
		})
	}
	select {
	case <-ctx.Done():
	case <-owned:
		next = make(chan error, 1)
	case next = <-s.moves:
	}
	stop() // ends the event streams
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	if srv.Shutdown(ending) != nil {
		srv.Close() //nolint:errcheck,gosec // forced shutdown
	}
	g.Wait()
	return next
}

// SetListen stores and applies a new listen address. The address "off" disables the web UI.
func (s *Server) SetListen(ctx context.Context, req control.SetWebListen) (control.WebAccess, error) {
	if err := s.checkListen(req.Listen); err != nil {
		return control.WebAccess{}, err
	}
	return s.moveOrStay(ctx, req.Listen, !req.OnlyNearby)
}

// moveOrStay applies a listen address, and returns to the previous one if that fails.
func (s *Server) moveOrStay(ctx context.Context, address string, answersAll bool) (control.WebAccess, error) {
	set, err := s.stored()
	if err != nil {
		return control.WebAccess{}, err
	}
	if err := s.move(ctx, address, answersAll); err != nil {
		undoErr := s.move(ctx, set.Listen, set.AnswersAll)
		if _, explained := errors.AsType[*problem.Error](err); explained && undoErr == nil {
			return control.WebAccess{}, err
		}
		return control.WebAccess{}, fail.WebOff(errors.Join(err, undoErr).Error())
	}
	s.Log.Info("web UI address changed", "listen", address)
	return s.access()
}

// checkListen returns an error unless SetListen may try an address.
func (s *Server) checkListen(address string) error {
	set, err := s.stored()
	if err != nil {
		return err
	}
	if s.Settings.Listen != "" {
		return problem.Usage("the configuration file sets web.listen to %s.", s.Settings.Listen).
			Hint(hint.RestartDaemon.Intro("after changing it"))
	}
	if _, _, err := net.SplitHostPort(address); address != off && err != nil {
		return fail.BadAddress(address)
	}
	if address != off && !isLocal(address) && !s.hasPassword(set) {
		return fail.WebPasswordNeeded(address)
	}
	return nil
}

// move stores and applies a listen address.
func (s *Server) move(ctx context.Context, to string, answersAll bool) error {
	err := s.change(func(p *state.Page) {
		p.Listen = to
		p.AnswersAll = answersAll
	})
	if err != nil {
		return err
	}
	return s.restart(ctx)
}

// restart waits for Run to listen again, and returns any error from listening.
func (s *Server) restart(ctx context.Context) error {
	answer := make(chan error, 1)
	select {
	case s.moves <- answer:
		return <-answer
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// access returns the web UI's address, URL and certificate fingerprint.
func (s *Server) access() (control.WebAccess, error) {
	s.mu.Lock()
	at, trouble := s.address, s.problem
	s.mu.Unlock()
	_, explained := errors.AsType[*problem.Error](trouble)
	switch {
	case explained:
		return control.WebAccess{}, trouble
	case trouble != nil:
		return control.WebAccess{}, fail.WebOff(trouble.Error())
	case at == "":
		return control.WebAccess{Listen: off}, nil
	}
	set, err := s.stored()
	if err != nil {
		return control.WebAccess{}, err
	}
	access := control.WebAccess{Listen: at, URL: s.urlOf(at), OnlyNearby: s.Settings.answersOnlyNearby(set)}
	if s.Settings.usesTLS(at) && s.Settings.Certificate == "" {
		access.Fingerprint = strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(s.Certificate.Certificate[0])), " ", ":")
	}
	return access, nil
}

// urlOf returns the URL to show for a listen address.
func (s *Server) urlOf(at string) string {
	return s.Settings.urlOf(at, cmp.Or(hostName(s.API.Address()), s.API.Name()))
}

// announce tells the other appliances the URL to link to, or that there is none if l is nil. They replace an
// unspecified host with the address at which they reach this appliance.
func (s *Server) announce(l net.Listener) {
	if l == nil {
		s.Announce("")
		return
	}
	s.Announce(s.Settings.urlOf(l.Addr().String(), ""))
}
