package web

import (
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"

	"btrmesh/state"
)

// tailscaleRange is the shared address space from which Tailscale assigns IPv4 addresses. Its IPv6 addresses are private.
var tailscaleRange = netip.MustParsePrefix("100.64.0.0/10")

// answersOnlyNearby reports whether the web UI refuses clients from other networks. It does so unless the owner has chosen its address.
func (c Settings) answersOnlyNearby(stored state.Page) bool {
	host, _, _ := net.SplitHostPort(stored.Listen) // a malformed address does not listen
	return c.Listen == "" && !stored.AnswersAll && net.ParseIP(host).IsUnspecified()
}

// isNearby reports whether a client has an address that is loopback, private, Tailscale's, or on a link of this machine.
func isNearby(client netip.Addr, own []net.Addr) bool {
	client = client.Unmap().WithZone("")
	if client.IsLoopback() || client.IsPrivate() || client.IsLinkLocalUnicast() || tailscaleRange.Contains(client) {
		return true
	}
	return slices.ContainsFunc(own, func(address net.Addr) bool {
		link, hasMask := address.(*net.IPNet)
		return hasMask && link.Contains(client.AsSlice())
	})
}

// nearbyListener closes the connections of clients that are not nearby, before it reads from them.
type nearbyListener struct {
	net.Listener
	log     *slog.Logger
	explain sync.Once // a scan from the internet must not fill the log
}

func (l *nearbyListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil || l.admits(conn.RemoteAddr()) {
			return conn, err
		}
		l.explain.Do(func() {
			l.log.Info("web UI refuses clients from other networks; btrmesh web listen accepts them", "client", conn.RemoteAddr())
		})
		conn.Close() //nolint:errcheck,gosec // nothing was written
	}
}

func (l *nearbyListener) admits(remote net.Addr) bool {
	client, err := netip.ParseAddrPort(remote.String())
	if err != nil {
		return false
	}
	if isNearby(client.Addr(), nil) {
		return true
	}
	own, err := net.InterfaceAddrs() // each time, because a provider changes IPv6 prefixes
	if err != nil {
		l.log.Warn("cannot list the networks of this machine", "err", err)
	}
	return isNearby(client.Addr(), own)
}
