package stream

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/stream/gateway"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// Config configures an Endpoint. Removed, Refused, Hold, Quiet, TCP, DialTCP, LanePolicy, Gateways, Gateway,
// Guests and Owner are optional; the other fields are required. The functions are called concurrently and must not block.
type Config struct {
	Identity *certs.Identity
	Name     func() string // this appliance's name, sent to peers
	Version  string        // software version, sent to peers
	Instance [16]byte      // random ID of this daemon process, sent to peers
	// Conn is the daemon's only UDP socket. The Endpoint uses it until Run returns. The caller then
	// closes it and must not read from it, because one read may return several packets. Pass a
	// *net.UDPConn unwrapped: offload, ECN and path MTU discovery need its control messages.
	Conn   net.PacketConn
	Member func(certs.ID) bool // reports current membership; called for every handshake and stream
	// Removed reports whether a non-member is a former member, and gives the reason for its removal
	// in at most 500 bytes. A former member may complete a handshake to learn the reason, but it is
	// never read from or dialled. If Removed is nil, no reason is sent.
	Removed func(certs.ID) (why string, removed bool)
	// Refused, if not nil, is called when a peer rejects this appliance as a non-member. why is the
	// peer's reason, or empty if the peer does not know this appliance.
	Refused   func(peer certs.ID, why string)
	Records   Records
	Pairing   func() bool             // reports whether an unexpired invite exists, even a used one
	Addresses func(certs.ID) []string // host:port of a peer, in the order to try
	// Hold reports whether to keep an idle control connection to a peer alive. It is called when
	// dialling. Without keep-alives, the connection closes after 15 s of silence, even during a
	// query, and is redialled on demand. If Hold is nil, all connections are kept alive.
	Hold func(certs.ID) bool
	// Quiet reports whether a control connection that is dialled now sends a keep-alive only after
	// SlowKeepAlive. It then outlasts 45 s of silence, unless the caller ends it with Abandon.
	Quiet func() bool
	// TCP listens on the same port as Conn. It accepts data connections and, where UDP is blocked,
	// tunnelled control connections. The Endpoint closes it before Run returns. If TCP is nil, the
	// Endpoint neither accepts nor dials TCP connections.
	TCP net.Listener
	// DialTCP opens a TCP connection to host:port. If it is nil, net.Dialer is used.
	DialTCP func(ctx context.Context, addr string) (net.Conn, error)
	// LanePolicy returns the transport that data connections to a peer may use. It is called when a
	// run starts. If it is nil, the policy is transfer.Any.
	LanePolicy func(certs.ID) transfer.Kind
	// Gateways returns the gateways through which a peer may accept calls, in the order to try.
	Gateways func(certs.ID) []gateway.Route
	// Gateway serves those who use this appliance as their gateway.
	Gateway *gateway.Server
	// Guests serves the non-members that keep a vault on this appliance.
	Guests Guests
	// Owner serves a stream from OpenOwner until it ends or ctx is done. It may block.
	Owner   func(ctx context.Context, peer certs.ID, conn net.Conn)
	Handler Handler
	Log     *slog.Logger
}

// Guests serves connections of the protocol certs.ALPNVault. Its methods are called concurrently.
type Guests interface {
	// IsHosting reports whether a guest could be served. If so, any key may complete a handshake.
	IsHosting() bool
	// ServeGuest serves conn until it ends or ctx is done. The caller closes conn.
	ServeGuest(ctx context.Context, key certs.ID, conn net.Conn)
}

// Handler serves the requests that an Endpoint receives. The Endpoint calls its methods
// concurrently and cancels their contexts, with a cause, when the connection ends. The peer
// receives a returned *wire.Refusal unchanged, and any other error as a wire.Internal refusal.
type Handler interface {
	// Answer answers a member's query.
	Answer(ctx context.Context, peer certs.ID, q wire.Query) (wire.Answer, error)
	// TellDigests passes the digests of a snapshot's contents to send, which fails once the target
	// has stopped reading.
	TellDigests(ctx context.Context, peer certs.ID, q wire.DigestQuery, send func(wire.Digests) error) error
	// Receive serves one run as its target. The session ends when Receive returns. If it has called
	// neither Commit nor Refuse, the source receives an abort.
	Receive(ctx context.Context, in *Inbound)
	// Redeem accepts or refuses a join request. It must verify r.Proof. A joiner that retries after
	// a crash must get the same answer.
	Redeem(ctx context.Context, r wire.JoinRequest) (wire.JoinAnswer, error)
	// Packet handles a packet from a member. It takes ownership of b and must not block. Packets
	// may be lost, duplicated or reordered.
	Packet(peer certs.ID, from netip.AddrPort, b []byte)
	// Gossip serves a gossip stream that a member opened. It may close conn; the Endpoint closes
	// conn in any case when Gossip returns.
	Gossip(ctx context.Context, peer certs.ID, conn net.Conn)
	// Confirm makes the joiner's membership final after the joiner has stored ours. consent is the
	// joiner's signature over the admission, or empty if there was no admission to sign.
	Confirm(ctx context.Context, joiner certs.ID, consent []byte) error
}

// Link describes an open control connection.
type Link struct {
	Peer    certs.ID
	Name    string // name reported by the peer
	Version string // software version reported by the peer
	// Instance identifies the peer's daemon process, as reported by the peer. Two open links to one
	// peer with different instances indicate that two machines share a key.
	Instance [16]byte
	Addr     string        // host:port; cannot be dialled if TCP is set and Dialled is not
	TCP      bool          // tunnelled over TCP, because UDP is blocked or Via is set
	Via      certs.ID      // the gateway that carries the connection, whose address is Addr; zero if it is direct
	Punched  bool          // direct through the NATs of both sides, so Addr works only for this connection
	RTT      time.Duration // smoothed
	Since    time.Time
	Dialled  bool // this side dialled
	Settled  bool // membership records have been synchronized on this link
	// Received is the number of bytes received. An increase shows that the peer is alive. An open
	// link alone does not, because a dead connection takes time to expire.
	Received uint64
}

func (c Config) check() error {
	switch {
	case c.Identity == nil || c.Conn == nil || c.Handler == nil || c.Log == nil:
		return errors.New("identity, conn, handler and log are required")
	case c.Name == nil || c.Member == nil || c.Records == nil || c.Pairing == nil || c.Addresses == nil:
		return errors.New("name, member, records, pairing and addresses are required")
	}
	return nil
}

// SlowKeepAlive is the longest silence on a working control connection. NAT routers and firewalls forget an
// idle UDP flow after 30 s or more.
const SlowKeepAlive = 20 * time.Second

// Connection timeouts and limits.
const (
	handshakeTimeout = 5 * time.Second  // applies to the handshake, and again to the greeting
	headerTimeout    = 10 * time.Second // for a peer to send the header of a stream
	meshIdle         = 15 * time.Second // exceeds the 7 s stall that a 4 s outage causes
	meshKeepAlive    = 7 * time.Second  // needed only when there are no gossip probes
	slowIdle         = 45 * time.Second // goes with SlowKeepAlive
	dataIdle         = 30 * time.Second
	dataKeepAlive    = 10 * time.Second
	pairTimeout      = time.Minute // lifetime of a pairing connection

	streamWindow = 6 << 20  // bytes
	connWindow   = 16 << 20 // bytes
	maxStreams   = 32       // per direction and connection

	minPacketSize = 1200 // bytes of UDP payload
)

// baseConfig returns the settings common to all connections. It uses the smallest packet size that
// QUIC allows, which fits any IPv6 path (RFC 9000 section 14, RFC 8200 section 5). Without path MTU
// discovery, a connection keeps that size.
func baseConfig() *quic.Config {
	return &quic.Config{
		InitialPacketSize:          minPacketSize,
		HandshakeIdleTimeout:       handshakeTimeout,
		MaxStreamReceiveWindow:     streamWindow,
		MaxConnectionReceiveWindow: connWindow,
		MaxIncomingStreams:         maxStreams,
		MaxIncomingUniStreams:      maxStreams,
	}
}

// acceptConfig returns the settings for accepted connections. The dialler controls their lifetime:
// only it sends keep-alives, and the shorter of the two idle timeouts applies.
func acceptConfig() *quic.Config {
	c := baseConfig()
	c.MaxIdleTimeout, c.EnableDatagrams = slowIdle, true
	c.DisablePathMTUDiscovery = true // the acceptor sends no bulk data
	return c
}

// meshConfig returns the settings for control connections. hold enables keep-alives.
func meshConfig(hold bool) *quic.Config {
	c := baseConfig()
	c.MaxIdleTimeout, c.EnableDatagrams = meshIdle, true
	c.DisablePathMTUDiscovery = true // avoid MTU black holes
	if hold {
		c.KeepAlivePeriod = meshKeepAlive
	}
	return c
}

// quietConfig is like meshConfig with rare keep-alives.
func quietConfig() *quic.Config {
	c := meshConfig(false)
	c.MaxIdleTimeout, c.KeepAlivePeriod = slowIdle, SlowKeepAlive
	return c
}

// dataConfig returns the settings for data connections, on which only the dialler opens streams.
// Path MTU discovery is off so that packets still fit if the path MTU shrinks.
func dataConfig() *quic.Config {
	c := baseConfig()
	c.DisablePathMTUDiscovery = true
	c.MaxIdleTimeout, c.KeepAlivePeriod = dataIdle, dataKeepAlive
	c.MaxIncomingStreams, c.MaxIncomingUniStreams = -1, -1
	return c
}

// pairConfig disables keep-alives so that an abandoned pairing connection times out.
func pairConfig() *quic.Config {
	c := dataConfig()
	c.KeepAlivePeriod = 0
	return c
}
