package gateway

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"btrmesh/certs"
	"btrmesh/stream/transfer"
)

// Policy is the operator's consent. Its methods are called concurrently.
type Policy interface {
	// IsOn reports whether this daemon is a gateway.
	IsOn() bool
	// Admits reports whether an appliance may register.
	Admits(id certs.ID) bool
	// Enroll admits an appliance that presents the key of an invite, or returns ErrBadInvite. It must be idempotent.
	Enroll(id certs.ID, invite certs.ProofKey) error
}

// Server is a gateway. It is safe for concurrent use.
type Server struct {
	policy Policy
	limit  *rate.Limiter // of all pipes together

	mu         sync.Mutex
	registered map[Prefix]*registration
	calls      map[token]*call            // ringing or connected
	carried    map[certs.ID]*atomic.Int64 // bytes, by callee
}

// NewServer returns a gateway without a bandwidth limit.
func NewServer(policy Policy) *Server {
	return &Server{
		policy: policy, limit: transfer.NewLimit(),
		registered: map[Prefix]*registration{}, calls: map[token]*call{}, carried: map[certs.ID]*atomic.Int64{},
	}
}

// IsOn reports whether the server accepts connections.
func (s *Server) IsOn() bool { return s.policy.IsOn() }

// SetLimit limits the bytes per second that all pipes forward together. Zero removes the limit.
func (s *Server) SetLimit(bytesPerSecond int64) {
	if bytesPerSecond == 0 {
		s.limit.SetLimit(rate.Inf)
		return
	}
	s.limit.SetLimit(rate.Limit(bytesPerSecond))
}

// Serve serves a connection until it ends or ctx is done, and closes it. The error says why it ended.
func (s *Server) Serve(ctx context.Context, c Conn) error {
	defer c.close()
	defer c.bind(ctx)()
	if err := c.Raw.SetDeadline(time.Now().Add(requestTimeout)); err != nil {
		return err
	}
	r, err := readRequest(c.TLS)
	if err != nil {
		return err
	}
	switch r.operation {
	case opEnroll:
		return reply(c, s.policy.Enroll(c.Peer, r.argument))
	case opRegister:
		return s.serveRegistration(ctx, c)
	case opCall:
		return s.serveCall(ctx, c, Prefix(r.argument[:]))
	case opAnswer:
		return s.serveAnswer(c, r.argument)
	default:
		return reply(c, ErrUnsupported)
	}
}

// reply sends the status for result, and returns result or the failure to send it.
func reply(c Conn, result error) error {
	if err := c.Raw.SetDeadline(time.Now().Add(requestTimeout)); err != nil {
		return errors.Join(result, err)
	}
	return errors.Join(result, writeStatus(c.TLS, result))
}

// Serves reports whether an appliance is registered or may call one that is.
func (s *Server) Serves(id certs.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.registered {
		if r.conn.Peer == id || r.callers[id] {
			return true
		}
	}
	return false
}

// Enforce ends the registrations and calls that the policy no longer allows. Call it after the policy has changed.
func (s *Server) Enforce() {
	registrations, calls := s.active()
	for _, r := range registrations {
		if !s.allows(r.conn.Peer) {
			r.conn.close()
		}
	}
	for _, c := range calls {
		if !s.allows(c.callee) {
			c.hangUp()
		}
	}
}

func (s *Server) allows(id certs.ID) bool { return s.policy.IsOn() && s.policy.Admits(id) }

func (s *Server) active() (registrations []*registration, calls []*call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.registered {
		registrations = append(registrations, r)
	}
	for _, c := range s.calls {
		calls = append(calls, c)
	}
	return registrations, calls
}

// Usage is what a gateway knows about an appliance that has registered since the daemon started.
type Usage struct {
	Address string    // empty while it is not registered
	Since   time.Time // of the registration
	Pipes   int       // open now
	Bytes   int64     // forwarded in both directions, in calls to this appliance
}

// Usage returns the usage of each appliance.
func (s *Server) Usage() map[certs.ID]Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[certs.ID]Usage{}
	for id, carried := range s.carried {
		usage := Usage{Bytes: carried.Load(), Pipes: s.countCalls(func(c *call) bool { return c.callee == id })}
		if r := s.registered[id.Prefix()]; r != nil {
			usage.Address = r.conn.Raw.RemoteAddr().String()
			usage.Since = r.since
		}
		all[id] = usage
	}
	return all
}
