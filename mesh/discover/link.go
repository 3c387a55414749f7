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

// maxPlaces bounds the interfaces that take part.
const maxPlaces = 16

// place is an interface with the prefixes it has addresses in.
type place struct {
	iface    net.Interface
	prefixes []netip.Prefix
	worth    worth
}

// worth is how likely other appliances are found behind an interface, the
// likeliest first.
type worth int

const (
	routed   worth = iota // the default route begins here
	wired                 // a network card is beneath it
	virtual               // a tunnel, or another interface made of software
	enclosed              // a bridge between containers, or a card without a cable
)

// errNoPlace says that no interface can be used.
var errNoPlace = errors.New("no network interface is up that has an address and multicast")

// Addresses lists where other machines may reach this one, the likeliest
// address first. Without a network there is none.
func Addresses() ([]netip.Addr, error) {
	list, err := interfaces()
	return addresses(list), err
}

// places lists the interfaces where appliances may be found.
func places() ([]place, error) {
	list, err := interfaces()
	if err != nil {
		return nil, err
	}
	list = slices.DeleteFunc(list, func(p place) bool { return p.iface.Flags&net.FlagMulticast == 0 })
	if len(list) == 0 {
		return nil, errNoPlace
	}
	return list[:min(len(list), maxPlaces)], nil
}

// interfaces lists those that lead to other machines, the likeliest first.
func interfaces() ([]place, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list interfaces: %w", err)
	}
	var list []place
	from, cards := departures(), os.DirFS("/sys/class/net")
	for _, iface := range all {
		if iface.Flags&(net.FlagUp|net.FlagLoopback) != net.FlagUp {
			continue
		}
		addrs, err := iface.Addrs()
		if err != nil {
			continue // it has gone since
		}
		if p := (place{iface: iface, prefixes: prefixes(addrs)}); len(p.prefixes) > 0 {
			p.worth = p.judge(from, cards)
			list = append(list, p)
		}
	}
	rank(list)
	return list, nil
}

func rank(list []place) {
	slices.SortStableFunc(list, func(a, b place) int { return cmp.Compare(a.worth, b.worth) })
}

// departures are the addresses from which packets to far away leave. Nothing is
// sent: a connected UDP socket only asks for the route. The two far addresses are
// reserved for documentation.
func departures() []netip.Addr {
	var from []netip.Addr
	for _, far := range []string{"192.0.2.1", "2001:db8::1"} {
		conn, err := net.DialUDP("udp", nil, &net.UDPAddr{IP: net.ParseIP(far), Port: 9})
		if err != nil {
			continue // no route in this version of IP
		}
		if at, ok := conn.LocalAddr().(*net.UDPAddr); ok {
			from = append(from, at.AddrPort().Addr().Unmap())
		}
		_ = conn.Close() // nothing was written
	}
	return from
}

// judge says what an interface is worth. cards is /sys/class/net.
func (p place) judge(from []netip.Addr, cards fs.FS) worth {
	bridge, err := fs.Stat(cards, p.iface.Name+"/bridge")
	switch {
	case p.iface.Flags&net.FlagRunning == 0:
		return enclosed
	case p.iface.Flags&net.FlagPointToPoint != 0:
		return virtual // also when all traffic goes through it: the LAN is the better way
	case slices.ContainsFunc(p.prefixes, func(own netip.Prefix) bool { return slices.Contains(from, own.Addr()) }):
		return routed
	case hasCard(cards, p.iface.Name):
		return wired
	case err == nil && bridge.IsDir():
		return enclosed
	}
	return virtual
}

// hasCard tells whether a network card is beneath an interface, be it through a
// bond, a bridge or a VLAN.
func hasCard(cards fs.FS, name string) bool {
	if _, err := fs.Stat(cards, name+"/device"); err == nil {
		return true
	}
	beneath, err := fs.Glob(cards, name+"/lower_*")
	return err == nil && slices.ContainsFunc(beneath, func(lower string) bool {
		return hasCard(cards, strings.TrimPrefix(path.Base(lower), "lower_"))
	})
}

// prefixes returns the usable ones of an interface's addresses.
func prefixes(addrs []net.Addr) []netip.Prefix {
	var list []netip.Prefix
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil && usable(p.Addr()) {
			list = append(list, p)
		}
	}
	return list
}

// addresses returns those of all places, in turns so that each place has one
// before any has two. What hardly anybody can reach comes after all others:
// enclosed places, and addresses that a machine gave itself for want of a better
// one.
func addresses(list []place) []netip.Addr {
	var first, last []netip.Addr
	for turn, left := 0, len(list); left > 0; turn++ {
		left = 0
		for _, p := range list {
			if turn >= len(p.prefixes) {
				continue
			}
			left++
			if a := p.prefixes[turn].Addr(); p.worth == enclosed || a.IsLinkLocalUnicast() {
				last = append(last, a)
			} else {
				first = append(first, a)
			}
		}
	}
	return append(first, last...)
}

// nearest returns the address that shares a network with one of ours, or else
// the first. addrs must not be empty.
func nearest(addrs []netip.Addr, ours []place) netip.Addr {
	for _, p := range ours {
		for _, prefix := range p.prefixes {
			for _, a := range addrs {
				if prefix.Contains(a) {
					return a
				}
			}
		}
	}
	return addrs[0]
}
