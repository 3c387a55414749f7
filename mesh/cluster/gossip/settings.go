package gossip

import (
	"log/slog"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// packetBuffer is the maximum number of bytes that memberlist puts in a packet.
	packetBuffer = 1150
	// crcOverhead is the size of the checksum that memberlist adds, on top of
	// packetBuffer, for peers that speak its protocol version 5.
	crcOverhead = 5
	// MaxPacket is the size of the largest packet this package sends, in bytes.
	// It must not exceed 1163, the largest datagram that quic-go puts in a packet of
	// 1200 bytes. Anything larger would need a stream.
	MaxPacket = prefixSize + packetBuffer + crcOverhead

	probeInterval  = 1800 * time.Millisecond // one member is probed per interval
	gossipInterval = 400 * time.Millisecond  // broadcasts go to three members per interval
	streamTimeout  = 5 * time.Second         // for opening, reading or writing a stream
	// ProbeTimeout is how long a direct probe waits for an answer before the member is
	// also probed through other members and over a stream.
	ProbeTimeout = 500 * time.Millisecond

	minExchangeInterval   = 30 * time.Second // see exchangeStates
	exchangeTimePerMember = 6 * time.Second

	// delegateVersion is the version of the record and digest formats. Members with
	// incompatible versions do not join each other.
	delegateVersion = 1
)

// settings returns the memberlist configuration. The comments explain its differences
// from DefaultLANConfig.
//
// The time to detect a failed member in a mesh of n is the sum of:
//   - the wait for a probe: probeInterval on average, four times that in 1% of cases
//   - the failed probe: probeInterval
//   - the suspicion timeout: probeInterval × max(1, log10 n)
//   - about one second to notify all members
//
// This averages 5 s with five members and 7 s with 32, but can be much longer. Callers
// that need a faster answer should ping the member. A member that recovers a second
// before the suspicion expires nearly always refutes it in time, so a 2.5 s outage is tolerated. Idle
// traffic per member does not depend on n: it is little more than one probe and one
// acknowledgement per interval.
func settings(tr *transport, d *delegate, log *slog.Logger) *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name = d.c.Self.String() // authenticated by the network layer
	c.RequireNodeNames = true
	c.Transport = tr
	c.Logger = slog.NewLogLogger(log.Handler(), slog.LevelDebug) // log all memberlist output at debug level
	c.Delegate, c.Alive, c.Events, c.Ping = d, d, d, d
	c.DelegateProtocolMin = delegateVersion
	c.DelegateProtocolMax = delegateVersion
	c.DelegateProtocolVersion = delegateVersion

	c.BindAddr, c.BindPort = placeholderHost, placeholderPort           // nothing is bound
	c.AdvertiseAddr, c.AdvertisePort = placeholderHost, placeholderPort // the same for every member

	// Less frequent probes cost less, and a shorter suspicion timeout keeps detection just
	// as fast. With SuspicionMult below 3, memberlist does not wait for independent
	// confirmation, but the prober has already tried through three other members.
	c.ProbeInterval = probeInterval           // default 1 s
	c.ProbeTimeout = ProbeTimeout             // same as the default
	c.SuspicionMult = 1                       // default 4
	c.AwarenessMaxMultiplier = 2              // default 8; detects losing half of five members within 12 s
	c.GossipInterval = gossipInterval         // default 0.2 s
	c.RetransmitMult = livenessRetransmitMult // default 4
	c.TCPTimeout = streamTimeout              // default 10 s; reconnect retries unreachable members
	c.PushPullInterval = 0                    // default 30 s; exchangeStates does that

	c.UDPBufferSize = packetBuffer // default 1400; see MaxPacket
	c.EnableCompression = false    // LZW costs more than it saves, and receivers reject it
	c.DNSConfigPath = ""           // no name is ever resolved
	return c
}
