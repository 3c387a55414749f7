package gateway

import (
	"context"
	"maps"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"btrmesh/certs"
)

// Limits on what one registered appliance can cause.
const (
	maxRegistrations = 1024
	callsPerSecond   = 20
	callBurst        = 48 // per caller, like callsPerSecond
	ringQueue        = 256
	listsPerSecond   = 10
)

// registration is the gateway's side of an appliance's standing connection.
type registration struct {
	conn    Conn
	since   time.Time
	rings   chan token
	paces   map[certs.ID]*rate.Limiter // of the listed callers that have called; guarded by Server.mu
	callers map[certs.ID]bool          // guarded by Server.mu
}

// serveRegistration passes calls to an appliance until its connection ends. Pipes outlive their registration.
func (s *Server) serveRegistration(ctx context.Context, c Conn) error {
	if !s.allows(c.Peer) {
		return reply(c, ErrNotAdmitted)
	}
	if err := reply(c, nil); err != nil {
		return err
	}
	callers, err := readCallers(c.TLS)
	if err != nil {
		return err
	}
	r := &registration{
		conn: c, since: time.Now(), callers: callers,
		rings: make(chan token, ringQueue), paces: map[certs.ID]*rate.Limiter{},
	}
	if err := s.register(r); err != nil {
		return reply(c, err)
	}
	defer s.unregister(r)
	if !s.allows(c.Peer) { // Enforce may have run before the registration was visible
		return reply(c, ErrNotAdmitted)
	}
	if err := reply(c, nil); err != nil {
		return err
	}
	if err := c.Raw.SetDeadline(time.Time{}); err != nil {
		return err
	}

	ctx, cancel := context.WithCancel(ctx)
	var ringing sync.WaitGroup
	defer ringing.Wait()
	defer c.close()
	defer cancel()
	ringing.Go(func() { r.ring(ctx) })
	return s.followCallers(ctx, r)
}

// register replaces any earlier registration of the appliance, whose connection may be dead without anyone knowing.
func (s *Server) register(r *registration) error {
	id := r.conn.Peer
	s.mu.Lock()
	earlier := s.registered[id.Prefix()]
	isFull := earlier == nil && len(s.registered) >= maxRegistrations
	if !isFull {
		s.registered[id.Prefix()] = r
		if s.carried[id] == nil {
			s.carried[id] = new(atomic.Int64)
		}
	}
	s.mu.Unlock()

	if isFull {
		return ErrBusy
	}
	if earlier != nil {
		earlier.conn.close()
	}
	s.hangUpUnlisted(r)
	return nil
}

func (s *Server) unregister(r *registration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if prefix := r.conn.Peer.Prefix(); s.registered[prefix] == r {
		delete(s.registered, prefix)
	}
}

// allowsCall reports whether a listed caller keeps to its rate. It needs Server.mu.
func (r *registration) allowsCall(caller certs.ID) bool {
	if r.paces[caller] == nil {
		r.paces[caller] = rate.NewLimiter(callsPerSecond, callBurst)
	}
	return r.paces[caller].Allow()
}

// ring sends the tokens of calls until ctx is done.
func (r *registration) ring(ctx context.Context) {
	for {
		select {
		case t := <-r.rings:
			if _, err := r.conn.TLS.Write(t[:]); err != nil {
				r.conn.close()
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// followCallers applies each new list of callers until the connection ends.
func (s *Server) followCallers(ctx context.Context, r *registration) error {
	pace := rate.NewLimiter(listsPerSecond, listsPerSecond)
	for {
		callers, err := readCallers(r.conn.TLS)
		if err != nil {
			return err
		}
		s.mu.Lock()
		r.callers = callers
		maps.DeleteFunc(r.paces, func(id certs.ID, _ *rate.Limiter) bool { return !callers[id] })
		s.mu.Unlock()
		s.hangUpUnlisted(r)
		if err := pace.Wait(ctx); err != nil {
			return err
		}
	}
}

// hangUpUnlisted ends the calls to an appliance from keys that it no longer lists.
func (s *Server) hangUpUnlisted(r *registration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.calls {
		if c.callee == r.conn.Peer && !r.callers[c.caller] {
			c.hangUp()
		}
	}
}

// HasClientAt reports whether a registered appliance is connected from host.
func (s *Server) HasClientAt(host netip.Addr) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.registered {
		from, ok := r.conn.Raw.RemoteAddr().(interface{ AddrPort() netip.AddrPort })
		if ok && from.AddrPort().Addr().Unmap() == host {
			return true
		}
	}
	return false
}
