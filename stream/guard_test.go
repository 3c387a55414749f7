package stream

import (
	"net/netip"
	"testing"
	"time"

	"golang.org/x/time/rate"
)

// burst is a number of simultaneous handshakes from one address.
type burst struct {
	from   string
	member bool
	at     time.Duration
	times  int
	begun  int // expected number accepted
}

func TestGuard_RateLimits(t *testing.T) {
	for name, bursts := range map[string][]burst{
		"one address": {
			{from: "192.0.2.1", times: 100, begun: 16},
		},
		"a /24 shares a limit": {
			{from: "192.0.2.1", times: 3, begun: 3},
			{from: "192.0.2.200", times: 100, begun: 13},
			{from: "192.0.3.1", times: 100, begun: 16},
		},
		"IPv4-mapped address": {
			{from: "192.0.2.1", times: 100, begun: 16},
			{from: "::ffff:192.0.2.9", times: 100},
		},
		"address with a zone": {
			{from: "fe80::1%eth0", times: 100, begun: 16},
			{from: "fe80::2%eth1", times: 100},
		},
		"a /64 shares a limit": {
			{from: "2001:db8::1", times: 100, begun: 16},
			{from: "2001:db8::ffff:1", times: 100},
			{from: "2001:db8:0:1::1", times: 100, begun: 16},
		},
		"a second later": {
			{from: "192.0.2.1", times: 100, begun: 16},
			{from: "192.0.2.1", at: time.Second, times: 100, begun: 16},
			{from: "192.0.2.1", at: time.Second + 200*time.Millisecond, times: 100, begun: 3},
		},
		"total limit": {
			{from: "192.0.2.1", times: 100, begun: 16},
			{from: "192.0.3.1", times: 100, begun: 16},
			{from: "192.0.4.1", times: 100, begun: 16},
			{from: "192.0.5.1", times: 100, begun: 16},
			{from: "192.0.6.1", times: 100},
		},
		"members have a separate limit": {
			{from: "192.0.2.1", times: 100, begun: 16},
			{from: "192.0.2.2", member: true, times: 50, begun: 50},
			{from: "192.0.3.1", times: 100, begun: 16},
			{from: "2001:db8::2", member: true, times: 50, begun: 14},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, start := newGuard(), time.Unix(1e9, 0)
			for s.hasCollision(bursts) {
				s = newGuard()
			}
			for _, k := range bursts {
				from, begun := netip.MustParseAddr(k.from), 0
				for range k.times {
					if !s.refuses(from, k.member, start.Add(k.at)) {
						begun++
					}
				}
				if begun != k.begun {
					t.Errorf("%s after %v: %d accepted, want %d", k.from, k.at, begun, k.begun)
				}
			}
		})
	}
}

func TestGuard_ValidatesAddressesDuringFlood(t *testing.T) {
	g, now := newGuard(), time.Unix(1e9, 0)
	for i := range 100 {
		if proof := g.needsValidation(false, now); proof != (i >= validateAbove) {
			t.Fatalf("handshake %d: needsValidation = %v", i, proof)
		}
	}
	if g.needsValidation(true, now) {
		t.Error("a member's address needs validation")
	}
}

// hasCollision reports whether two different networks in bursts hash to the same limiter.
func (g *guard) hasCollision(bursts []burst) bool {
	seen := make(map[*rate.Limiter]netip.Prefix)
	for _, k := range bursts {
		from := netip.MustParseAddr(k.from)
		at := g.network(from)
		if other, ok := seen[at]; ok && other != networkOf(from) {
			return true
		}
		seen[at] = networkOf(from)
	}
	return false
}

func TestGuard_LimitsTCPHandshakes(t *testing.T) {
	now, g := time.Unix(1e9, 0), newGuard()
	from := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, byte(i >> 8), byte(i), 1}) }
	var leaves []func()
	for second := range 20 {
		for i := range 1000 {
			if leave, ok := g.enter(from(i), false, now.Add(time.Duration(second)*time.Second)); ok {
				leaves = append(leaves, leave)
			}
		}
	}
	if len(leaves) != maxTCPHandshakes {
		t.Errorf("%d pending handshakes, want %d", len(leaves), maxTCPHandshakes)
	}
	if _, ok := g.enter(from(1), true, now); !ok {
		t.Error("a member was refused")
	}
	for _, leave := range leaves {
		leave()
	}
	if _, ok := g.enter(from(1), false, now.Add(time.Minute)); !ok {
		t.Error("refused after all pending handshakes ended")
	}
	g.refuses(netip.Addr{}, false, now) // the zero address must not cause a panic
}
