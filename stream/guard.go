package stream

import (
	"hash/maphash"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

// Limits on incoming handshakes. Rates are per second, and the burst size equals the rate.
const (
	validateAbove      = 20 // total rate above which addresses must be validated (Retry, RFC 9000 section 8.1.2)
	refuseAbove        = 64 // total rate above which handshakes are refused
	refuseNetworkAbove = 16 // rate per network, so that one network cannot lock out the others

	networks         = 1024 // number of limiters to which networks are hashed
	maxTCPHandshakes = 128  // concurrent handshakes from unknown hosts; each holds a file descriptor
)

// guard rate-limits handshakes before anything but their header is parsed. Hosts from which a
// member is connected have a separate budget from unknown hosts. It is safe for concurrent use.
type guard struct {
	seed         maphash.Seed
	members      budget
	unknownHosts budget
	networks     [networks]*rate.Limiter // per-network limits for unknown hosts
	tcp          atomic.Int64            // pending TCP handshakes from unknown hosts
}

// budget limits the rate of handshakes from unvalidated addresses, and of all handshakes.
type budget struct{ unproven, begun *rate.Limiter }

func perSecond(n int) *rate.Limiter { return rate.NewLimiter(rate.Limit(n), n) }

func newGuard() *guard {
	g := &guard{
		seed: maphash.MakeSeed(), members: budget{perSecond(validateAbove), perSecond(refuseAbove)},
		unknownHosts: budget{perSecond(validateAbove), perSecond(refuseAbove)},
	}
	for i := range g.networks {
		g.networks[i] = perSecond(refuseNetworkAbove)
	}
	return g
}

func (g *guard) budget(member bool) budget {
	if member {
		return g.members
	}
	return g.unknownHosts
}

// needsValidation reports whether a handshake must wait until its source address, which may be
// spoofed, is validated. member is true if a member is connected from that address.
func (g *guard) needsValidation(member bool, now time.Time) bool {
	return !g.budget(member).unproven.AllowN(now, 1)
}

// refuses reports whether a handshake from the given address exceeds the rate limits.
func (g *guard) refuses(from netip.Addr, member bool, now time.Time) bool {
	if !member && !g.network(from).AllowN(now, 1) {
		return true
	}
	return !g.budget(member).begun.AllowN(now, 1)
}

// enter reports whether a TCP handshake may start. If so, the caller must call leave when it ends.
func (g *guard) enter(from netip.Addr, member bool, now time.Time) (leave func(), ok bool) {
	if g.refuses(from, member, now) {
		return nil, false
	}
	if member {
		return func() {}, true
	}
	leave = func() { g.tcp.Add(-1) }
	if g.tcp.Add(1) > maxTCPHandshakes {
		leave()
		return nil, false
	}
	return leave, true
}

func (g *guard) network(from netip.Addr) *rate.Limiter {
	return g.networks[maphash.Comparable(g.seed, networkOf(from))%networks]
}

// networkOf returns the /24 or /64 of a.
func networkOf(a netip.Addr) netip.Prefix {
	a = a.Unmap().WithZone("")
	bits := 64
	if a.Is4() {
		bits = 24
	}
	p, err := a.Prefix(bits)
	if err != nil {
		return netip.Prefix{} // invalid addresses count as one network
	}
	return p
}

// hostOf returns the IP address of a, or the zero value if a is neither UDP nor TCP.
func hostOf(a net.Addr) netip.Addr { return addrPort(a).Addr() }
