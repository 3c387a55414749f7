package stream

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"btrmesh/certs"
)

var (
	// ErrClosed means that the endpoint has stopped, or that this side closed the session.
	ErrClosed = errors.New("closed")
	// ErrGoodbye means that the peer's daemon is stopping.
	ErrGoodbye = errors.New("the peer is shutting down")
	// ErrLost means that the connection broke before a reply arrived. The next offer reveals
	// whether the peer committed the run.
	ErrLost = errors.New("connection lost")
)

// An Attempt records an address that was dialled and the reason for the failure.
type Attempt struct {
	Addr string // host:port
	Why  string // "timeout 5s", "refused", …
}

// UnreachableError means that a peer answered at none of its addresses. Tried is empty if no
// address is known.
type UnreachableError struct {
	Peer  certs.ID // zero while pairing: the full ID is not known yet
	Tried []Attempt
}

// Error lists the attempts, for example "10.0.0.2:7945 (timeout 5s), 10.1.0.2:7945 (refused)".
func (e *UnreachableError) Error() string {
	name := "inviter"
	if !e.Peer.IsZero() {
		name = e.Peer.Short()
	}
	if len(e.Tried) == 0 {
		return name + " has no known address"
	}
	tried := make([]string, 0, len(e.Tried))
	for _, a := range e.Tried {
		tried = append(tried, fmt.Sprintf("%s (%s)", a.Addr, a.Why))
	}
	return name + " did not answer at " + strings.Join(tried, ", ")
}

// IsClosed reports whether a daemon answered, but does not offer the protocol to non-members.
func (e *UnreachableError) IsClosed() bool {
	return slices.ContainsFunc(e.Tried, func(a Attempt) bool { return a.Why == whyClosed })
}

// NoTCPError means that a peer is reachable over QUIC but not over TCP. Addr is the first address tried.
type NoTCPError struct {
	Peer certs.ID
	Addr string // host:port
	Why  string // as in Attempt
}

// Error names the address: tcp 192.168.1.11:7945 refused.
func (e *NoTCPError) Error() string { return "tcp " + e.Addr + " " + e.Why }

// NoUDPError means that a peer is reachable only over TCP, but its lane policy requires QUIC.
type NoUDPError struct{ Peer certs.ID }

// Error names the peer.
func (e *NoUDPError) Error() string { return errNoUDP.Error() + " from " + e.Peer.Short() }

// RemovedError means that the peer does not accept this appliance as a member. Why is the reason
// for the removal, or empty if the peer does not know this appliance. It is untrusted text of at
// most 500 bytes.
type RemovedError struct {
	Peer certs.ID
	Why  string
}

// Error names the peer and quotes its reason.
func (e *RemovedError) Error() string {
	if e.Why == "" {
		return e.Peer.Short() + " does not recognize this appliance as a member (remote)"
	}
	return fmt.Sprintf("%s no longer accepts this appliance as a member: %q (remote)", e.Peer.Short(), e.Why)
}

// GatewayError means that a gateway answered at Addr, but did not connect the call. Err is a refusal of package gateway.
type GatewayError struct {
	Addr string // host:port
	Err  error
}

// Error names the gateway and its reason.
func (e *GatewayError) Error() string { return "gateway " + e.Addr + ": " + e.Err.Error() }

// Unwrap returns the refusal.
func (e *GatewayError) Unwrap() error { return e.Err }
