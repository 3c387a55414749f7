package certs

import (
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"fmt"
)

// ALPN protocol names (RFC 7301), which identify the purpose of a connection.
const (
	ALPNMesh = "btrmesh/1"      // between members
	ALPNPair = "btrmesh-pair/1" // from a joiner, whose key is not yet known
	ALPNLane = "btrmesh-lane/1" // between members over TCP: a data connection or a tunnelled mesh connection

	ALPNGateway = "btrmesh-gateway/1" // from any key to a gateway
	ALPNVault   = "btrmesh-vault/1"   // over TCP, from a guest to the host of its vault
)

var (
	// ErrNotMember means that the peer authenticated but is not a member of the mesh.
	ErrNotMember = errors.New("not a member of the mesh")
	// ErrCertificate means that the peer did not present exactly one Ed25519 certificate.
	ErrCertificate = errors.New("peer did not present exactly one Ed25519 certificate")
)

// MismatchError reports that the peer is not the appliance that was dialled or that
// issued the invite.
type MismatchError struct {
	Shown ID     // the peer's authenticated ID
	Want  string // the expected ID, in short form
}

// Error implements error.
func (e *MismatchError) Error() string {
	return "appliance " + e.Shown.Short() + " answered instead of " + e.Want
}

// Policy decides which clients a server accepts. Its functions are called concurrently,
// on every handshake that needs them. A nil function rejects all clients.
type Policy struct {
	Member  func(ID) bool // reports whether the ID is currently a member
	Pairing func() bool   // reports whether an unexpired invite exists, even a used one
	Gateway func() bool   // reports whether this appliance is a gateway
	Hosting func() bool   // reports whether this appliance has guests or has invited one
}

// Server returns the configuration for incoming QUIC connections. Members negotiate
// [ALPNMesh]. A client that offers only one of the protocols for non-members is accepted
// with any key while p allows that protocol. The caller must use such a connection only
// for that protocol.
//
// In TLS 1.3 the client finishes the handshake first, so it sees a rejection only on
// its first read.
func (i *Identity) Server(p Policy) *tls.Config {
	return i.withNonMembers(i.config(ALPNMesh, func(id ID) error { return checkMember(id, p.Member) }), p)
}

// TCPServer is like [Identity.Server] for TCP, where members negotiate [ALPNLane].
func (i *Identity) TCPServer(p Policy) *tls.Config {
	return i.withNonMembers(i.LaneServer(p.Member), p)
}

func (i *Identity) withNonMembers(members *tls.Config, p Policy) *tls.Config {
	allowed := map[string]func() bool{ALPNPair: p.Pairing, ALPNGateway: p.Gateway, ALPNVault: p.Hosting}
	members.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if len(hello.SupportedProtos) == 1 {
			protocol := hello.SupportedProtos[0]
			if isAllowed := allowed[protocol]; isAllowed != nil && isAllowed() {
				return i.config(protocol, anyKey), nil
			}
		}
		return nil, nil // use the configuration for members
	}
	return members
}

func anyKey(ID) error { return nil }

// Client returns the configuration for dialling the member want. The handshake fails
// with *[MismatchError] if another appliance answers, and with [ErrNotMember] if member
// returns false.
func (i *Identity) Client(want ID, member func(ID) bool) *tls.Config {
	return i.config(ALPNMesh, pinned(want, member))
}

// pinned returns a check that accepts only want, and only while it is a member.
func pinned(want ID, member func(ID) bool) func(ID) error {
	return func(id ID) error {
		if id != want {
			return &MismatchError{Shown: id, Want: want.Short()}
		}
		return checkMember(id, member)
	}
}

// LaneServer returns the configuration for incoming TCP data connections and tunnels.
// It accepts only members.
func (i *Identity) LaneServer(member func(ID) bool) *tls.Config {
	return i.dataConfig(func(id ID) error { return checkMember(id, member) })
}

// LaneClient returns the configuration for dialling a TCP data connection or tunnel to
// the member want. Handshake errors are the same as for [Identity.Client].
func (i *Identity) LaneClient(want ID, member func(ID) bool) *tls.Config {
	return i.dataConfig(pinned(want, member))
}

// dataConfig returns a configuration for bulk data, which uses full-size TLS records
// from the start.
func (i *Identity) dataConfig(allow func(ID) error) *tls.Config {
	c := i.config(ALPNLane, allow)
	c.DynamicRecordSizingDisabled = true
	return c
}

// PairClient returns the configuration of a joiner that dials the appliance
// whose ID begins with prefix, as in [Invite]. The handshake fails with
// *[MismatchError] if another appliance answers.
func (i *Identity) PairClient(prefix [16]byte) *tls.Config {
	return i.config(ALPNPair, hasPrefix(prefix))
}

// VaultClient is like [Identity.PairClient] for a guest that dials its host.
func (i *Identity) VaultClient(prefix [16]byte) *tls.Config {
	return i.config(ALPNVault, hasPrefix(prefix))
}

// GatewayClient is like [Identity.PairClient] for a gateway. A zero prefix accepts any gateway, which suits a caller
// that authenticates the appliance behind it.
func (i *Identity) GatewayClient(prefix [16]byte) *tls.Config {
	if prefix == [16]byte{} {
		return i.config(ALPNGateway, anyKey)
	}
	return i.config(ALPNGateway, hasPrefix(prefix))
}

func hasPrefix(prefix [16]byte) func(ID) error {
	return func(id ID) error {
		if id.Prefix() != prefix {
			return &MismatchError{Shown: id, Want: shortPrefix(prefix)}
		}
		return nil
	}
}

// PeerID returns the ID of the Ed25519 key that the peer presented. The error wraps
// [ErrCertificate].
func PeerID(cs tls.ConnectionState) (ID, error) {
	if n := len(cs.PeerCertificates); n != 1 {
		return ID{}, fmt.Errorf("identify peer: %w: %d certificates", ErrCertificate, n)
	}
	key, ok := cs.PeerCertificates[0].PublicKey.(ed25519.PublicKey)
	if !ok || len(key) != ed25519.PublicKeySize {
		return ID{}, fmt.Errorf("identify peer: %w: %s key", ErrCertificate, cs.PeerCertificates[0].PublicKeyAlgorithm)
	}
	return IDOf(key), nil
}

// config returns a configuration for a client or server. There is no certificate chain
// to verify: TLS proves that the peer holds its key, and allow decides whether to
// accept that key.
func (i *Identity) config(alpn string, allow func(ID) error) *tls.Config {
	return &tls.Config{
		Certificates:           []tls.Certificate{i.secrets.certificate},
		MinVersion:             tls.VersionTLS13,
		NextProtos:             []string{alpn},
		ClientAuth:             tls.RequireAnyClientCert,
		InsecureSkipVerify:     true,
		SessionTicketsDisabled: true,
		// Not VerifyPeerCertificate, which is skipped on resumption (CVE-2025-68121).
		VerifyConnection: func(cs tls.ConnectionState) error { return verify(cs, alpn, allow) },
	}
}

// verify checks the peer's identity and the negotiated protocol. On its own, crypto/tls
// accepts a peer that does not use ALPN.
func verify(cs tls.ConnectionState, alpn string, allow func(ID) error) error {
	if cs.NegotiatedProtocol != alpn {
		return fmt.Errorf("verify peer: protocol %q instead of %q", cs.NegotiatedProtocol, alpn)
	}
	id, err := PeerID(cs)
	if err == nil {
		err = allow(id)
	}
	if err != nil {
		return fmt.Errorf("verify peer: %w", err)
	}
	return nil
}

func checkMember(id ID, member func(ID) bool) error {
	if member == nil || !member(id) {
		return fmt.Errorf("appliance %s: %w", id.Short(), ErrNotMember)
	}
	return nil
}

func shortPrefix(prefix [16]byte) string {
	return crockford.EncodeToString(prefix[:])[:shortTextLen]
}
