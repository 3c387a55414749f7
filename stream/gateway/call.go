package gateway

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"btrmesh/certs"
)

// Limits on open calls. A run uses one call for its control connection and up to 16 for its data.
const (
	maxCallsPerPair   = 40
	maxCallsPerCallee = 160
	maxCalls          = 1024 // each holds two file descriptors and two buffers
)

// call is a caller's request for a pipe, from the ring until either side closes it.
type call struct {
	caller, callee certs.ID
	carried        *atomic.Int64
	isTaken        atomic.Bool     // a token works once
	answered       chan Conn       // unbuffered, so that a connection is handed over only while the caller waits
	ended          <-chan struct{} // closed by hangUp
	hangUp         func()          // does not block
}

// serveCall rings the callee and joins the two connections.
func (s *Server) serveCall(ctx context.Context, caller Conn, callee Prefix) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := &call{caller: caller.Peer, answered: make(chan Conn), ended: ctx.Done(), hangUp: cancel}
	var t token
	rand.Read(t[:])
	if err := s.ring(t, c, callee); err != nil {
		return reply(caller, err)
	}
	defer s.forget(t)
	if !s.allows(c.callee) { // Enforce may have run before the call was visible
		return reply(caller, ErrNoCallee)
	}

	timeout := time.NewTimer(ringTimeout)
	defer timeout.Stop()
	select {
	case answer := <-c.answered:
		defer caller.bind(ctx)()
		defer answer.bind(ctx)()
		if err := leaveGatewayTLS(caller, answer); err != nil {
			return err
		}
		return pipe{limit: s.limit, carried: c.carried}.join(ctx, caller.Raw, answer.Raw)
	case <-timeout.C:
		return reply(caller, ErrNoAnswer)
	case <-ctx.Done():
		return reply(caller, ErrNoCallee)
	}
}

// ring records a call and tells the callee, if the callee has listed the caller and the limits allow it.
func (s *Server) ring(t token, c *call, callee Prefix) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.registered[callee]
	if r == nil || !r.callers[c.caller] {
		return ErrNoCallee
	}
	c.callee = r.conn.Peer
	c.carried = s.carried[c.callee]
	toCallee := s.countCalls(func(o *call) bool { return o.callee == c.callee })
	ofPair := s.countCalls(func(o *call) bool { return o.callee == c.callee && o.caller == c.caller })
	isCrowded := len(s.calls) >= maxCalls || toCallee >= maxCallsPerCallee || ofPair >= maxCallsPerPair
	if isCrowded || !r.allowsCall(c.caller) {
		return ErrBusy
	}
	select {
	case r.rings <- t:
		s.calls[t] = c
		return nil
	default:
		return ErrBusy
	}
}

// countCalls needs s.mu.
func (s *Server) countCalls(matches func(*call) bool) (n int) {
	for _, c := range s.calls {
		if matches(c) {
			n++
		}
	}
	return n
}

func (s *Server) forget(t token) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.calls, t)
}

// serveAnswer hands the callee's connection to the call, and waits until the call has ended.
func (s *Server) serveAnswer(answer Conn, t token) error {
	s.mu.Lock()
	c := s.calls[t]
	s.mu.Unlock()
	if c == nil || c.callee != answer.Peer || c.isTaken.Swap(true) {
		return reply(answer, ErrNoCallee)
	}
	select {
	case c.answered <- answer:
		<-c.ended
		return nil
	case <-c.ended:
		return reply(answer, ErrNoCallee)
	}
}

// leaveGatewayTLS accepts both requests, and waits until both clients have stopped using the gateway's TLS.
func leaveGatewayTLS(ends ...Conn) error {
	for _, c := range ends {
		if err := reply(c, nil); err != nil {
			return err
		}
	}
	for _, c := range ends {
		var b [1]byte
		if _, err := io.ReadFull(c.Raw, b[:]); err != nil {
			return err
		}
		if b[0] != leaveTLS {
			return errors.New("the client did not leave TLS")
		}
		if err := c.Raw.SetDeadline(time.Time{}); err != nil {
			return err
		}
	}
	return nil
}
