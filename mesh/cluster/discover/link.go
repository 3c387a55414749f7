package discover

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path"
	"slices"
	"strings"
)

// maxLinks limits the number of interfaces used for discovery.
const maxLinks = 16

// link is a network interface with its usable addresses and their prefix lengths.
type link struct {
	iface    net.Interface
	prefixes []netip.Prefix
	priority priority
}

// priority ranks interfaces by how likely they are to reach other appliances. Lower is better.
type priority int

const (
	routed   priority = iota // carries the default route
	physical                 // backed by a network card
	virtual                  // a tunnel or other software interface
	isolated                 // a container bridge, or an interface with no carrier
)

// errNoInterface means that no interface is usable for discovery.
var errNoInterface = errors.New("no active network interface has an address and supports multicast")

// Addresses returns the addresses at which other machines may reach this one, most
// likely first. The result is empty if there is no network.
func Addresses() ([]netip.Addr, error) {
	list, err := interfaces()
	return addresses(list), err
}

// multicastLinks returns the interfaces to use for discovery.
func multicastLinks() ([]link, error) {
	list, err := interfaces()
	if err != nil {
		return nil, err
	}
	list = slices.DeleteFunc(list, func(l link) bool { return l.iface.Flags&net.FlagMulticast == 0 })
	if len(list) == 0 {
		return nil, errNoInterface
	}
	return list[:min(len(list), maxLinks)], nil
}

// interfaces returns the interfaces that may reach other machines, in priority order.
func interfaces() ([]link, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list interfaces: %w", err)
	}
	var list []link
	from, sysNet := defaultRouteAddrs(), os.DirFS("/sys/class/net")
	for _, iface := range all {
		if iface.Flags&(net.FlagUp|net.FlagLoopback) != net.FlagUp {
			continue
		}
		addrs, err := iface.Addrs()
		if err != nil {
			continue // the interface has been removed
		}
		if l := (link{iface: iface, prefixes: prefixes(addrs)}); len(l.prefixes) > 0 {
			l.priority = l.classify(from, sysNet)
			list = append(list, l)
		}
	}
	rank(list)
	return list, nil
}

func rank(list []link) {
	slices.SortStableFunc(list, func(a, b link) int { return cmp.Compare(a.priority, b.priority) })
}

// defaultRouteAddrs returns the source addresses of the IPv4 and IPv6 default routes.
// It looks up the routes to addresses reserved for documentation.
func defaultRouteAddrs() []netip.Addr {
	var from []netip.Addr
	for _, remote := range []string{"192.0.2.1", "2001:db8::1"} {
		if source := SourceAddr(netip.MustParseAddr(remote)); source.IsValid() {
			from = append(from, source)
		}
	}
	return from
}

// SourceAddr returns the local address from which this machine reaches remote, or the
// zero Addr if there is no route. It connects a UDP socket, which sends nothing.
func SourceAddr(remote netip.Addr) netip.Addr {
	const discardPort = 9
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(remote, discardPort)))
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close() //nolint:errcheck // nothing was written
	at, ok := conn.LocalAddr().(*net.UDPAddr)
	if !ok {
		return netip.Addr{}
	}
	return at.AddrPort().Addr().Unmap()
}

// classify returns the priority of the interface. from holds the source addresses of
// the default routes, and sysNet is /sys/class/net.
func (l link) classify(from []netip.Addr, sysNet fs.FS) priority {
	bridge, err := fs.Stat(sysNet, l.iface.Name+"/bridge")
	switch {
	case l.iface.Flags&net.FlagRunning == 0:
		return isolated
	case l.iface.Flags&net.FlagPointToPoint != 0:
		return virtual // prefer the LAN even if a tunnel carries the default route
	case slices.ContainsFunc(l.prefixes, func(own netip.Prefix) bool { return slices.Contains(from, own.Addr()) }):
		return routed
	case hasDevice(sysNet, l.iface.Name):
		return physical
	case err == nil && bridge.IsDir():
		return isolated
	}
	return virtual
}

// hasDevice reports whether an interface is backed by a network card, directly or
// through a bond, bridge or VLAN.
func hasDevice(sysNet fs.FS, name string) bool {
	if _, err := fs.Stat(sysNet, name+"/device"); err == nil {
		return true
	}
	lowers, err := fs.Glob(sysNet, name+"/lower_*")
	return err == nil && slices.ContainsFunc(lowers, func(lower string) bool {
		return hasDevice(sysNet, strings.TrimPrefix(path.Base(lower), "lower_"))
	})
}

// prefixes returns the usable addresses in addrs as prefixes.
func prefixes(addrs []net.Addr) []netip.Prefix {
	var list []netip.Prefix
	for _, a := range addrs {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil && usable(prefix.Addr()) {
			list = append(list, prefix)
		}
	}
	return list
}

// addresses returns the addresses of all links in round-robin order, so that each link
// contributes one before any contributes two. Addresses of isolated links and
// self-assigned link-local addresses come last, because they are rarely reachable.
func addresses(list []link) []netip.Addr {
	var first, last []netip.Addr
	for turn, left := 0, len(list); left > 0; turn++ {
		left = 0
		for _, l := range list {
			if turn >= len(l.prefixes) {
				continue
			}
			left++
			if a := l.prefixes[turn].Addr(); l.priority == isolated || a.IsLinkLocalUnicast() {
				last = append(last, a)
			} else {
				first = append(first, a)
			}
		}
	}
	return append(first, last...)
}

// nearest returns an address from addrs that is on a local subnet, or else the first
// one. addrs must not be empty.
func nearest(addrs []netip.Addr, local []link) netip.Addr {
	for _, l := range local {
		for _, prefix := range l.prefixes {
			for _, a := range addrs {
				if prefix.Contains(a) {
					return a
				}
			}
		}
	}
	return addrs[0]
}
