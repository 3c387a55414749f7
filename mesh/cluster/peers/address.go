package peers

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/cluster/discover"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
)

// DefaultPort is the default UDP port of an appliance.
const DefaultPort = 7945

// MostAddresses is the maximum number of addresses announced or dialled per appliance. A
// description record has room for this many addresses of maximum length.
const MostAddresses = 12

// Addresses lists a peer's addresses in order of preference: in use, manually configured, last
// seen and announced.
func (s *Set) Addresses(id certs.ID) []string {
	var list []string
	for _, a := range s.KnownAddresses(id) {
		list = append(list, a.Address)
	}
	return list
}

// KnownAddresses is like Addresses but includes the origin of each address.
func (s *Set) KnownAddresses(id certs.ID) (list []control.Address) {
	add := func(from string, seen time.Time, addresses ...string) {
		for _, a := range addresses {
			known := slices.ContainsFunc(list, func(k control.Address) bool { return k.Address == a })
			if a != "" && !known && len(list) < MostAddresses {
				list = append(list, control.Address{Address: a, From: from, SeenAt: seen})
			}
		}
	}
	for _, l := range s.Net.Links() {
		if l.Peer == id && dialable(l) {
			add(control.AddressInUse, time.Time{}, l.Addr)
		}
	}
	p := s.remembered(id)
	add(control.AddressAdded, time.Time{}, p.SetByHand...)
	add(control.AddressSeen, p.LastSeen, p.LastAddress)
	add(control.AddressAnnounced, time.Time{}, CleanAddresses(s.Members.Snapshot().Members[id].Description.Addresses)...)
	return list
}

// ListenAddresses returns the configured listen address or, without one, the machine's reachable
// addresses in order of preference.
func (s *Set) ListenAddresses() []string {
	if s.ListenHost.IsValid() {
		return []string{netip.AddrPortFrom(s.ListenHost, s.Port).String()}
	}
	own, err := discover.Addresses()
	if err != nil {
		s.Log.Warn("cannot list local addresses", "err", err)
	}
	if len(own) > MostAddresses {
		own = s.provenFirst(own)
	}
	list := make([]string, 0, MostAddresses)
	for _, a := range own[:min(len(own), MostAddresses)] {
		list = append(list, netip.AddrPortFrom(a, s.Port).String())
	}
	return list
}

// provenFirst moves the local addresses through which peers have been reached to the front, so that
// the addresses of container bridges do not crowd them out.
func (s *Set) provenFirst(own []netip.Addr) []netip.Addr {
	if s.Net == nil { // the daemon is still starting
		return own
	}
	var reached []string
	for _, l := range s.Net.Links() {
		reached = append(reached, l.Addr)
	}
	for _, m := range s.Others() {
		reached = append(reached, s.remembered(m.ID).LastAddress)
	}
	proven := map[netip.Addr]bool{}
	for _, address := range reached {
		if remote, err := netip.ParseAddrPort(address); err == nil {
			proven[discover.SourceAddr(remote.Addr())] = true
		}
	}
	var first, rest []netip.Addr
	for _, a := range own {
		if proven[a] {
			first = append(first, a)
		} else {
			rest = append(rest, a)
		}
	}
	return append(first, rest...)
}

// ListensAt reports whether address refers to this daemon.
func (s *Set) ListensAt(address string) bool {
	to, err := net.ResolveUDPAddr("udp", address)
	if err != nil || to.Port != int(s.Port) {
		return false
	}
	if s.ListenHost.IsValid() {
		return to.AddrPort().Addr().Unmap() == s.ListenHost.Unmap()
	}
	return s.hasAddress(to.AddrPort().Addr())
}

// hasAddress reports whether at is currently assigned to this machine.
func (s *Set) hasAddress(at netip.Addr) bool {
	if s.Interfaces == nil {
		return true
	}
	own, err := s.Interfaces()
	return err != nil || at.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool {
		p, err := netip.ParsePrefix(a.String())
		return err == nil && p.Addr() == at.Unmap().WithZone("")
	})
}

// ListenConditions returns a critical condition while the configured listen address is not
// assigned to this machine. The daemon becomes reachable as soon as the address appears.
func (s *Set) ListenConditions() []control.Condition {
	if !s.ListenHost.IsValid() || s.hasAddress(s.ListenHost) {
		return nil
	}
	return []control.Condition{{
		Code: warncode.AddressMissing, Level: control.Critical, Hints: hint.List{hint.Say("ip address")},
		Text: phrase.Sprintf("this machine has no address %s. %s will listen on it once it is assigned.", s.ListenHost,
			s.Name()),
	}}
}

// CleanAddresses returns the valid IP:port entries among a peer's announced addresses.
func CleanAddresses(given []string) []string {
	return slices.DeleteFunc(slices.Clone(given), func(a string) bool {
		_, err := netip.ParseAddrPort(a)
		return err != nil
	})
}

// FullAddress parses HOST or HOST:PORT and adds the default port if needed. Brackets are optional
// around an IPv6 address without a port.
func FullAddress(given string) (string, error) {
	given = strings.TrimSpace(given)
	host, port, err := net.SplitHostPort(given)
	if err != nil {
		host, port = given, strconv.Itoa(DefaultPort)
		if inner, ok := strings.CutPrefix(given, "["); ok && strings.HasSuffix(inner, "]") {
			host = strings.TrimSuffix(inner, "]")
		}
	}
	_, noIP := netip.ParseAddr(host)
	noName := host == "" || strings.ContainsFunc(host, func(r rune) bool {
		return r <= ' ' || strings.ContainsRune(":/[]%@", r)
	})
	const maxLength = 255
	n, err := strconv.ParseUint(port, 10, 16)
	badPort := err != nil || n == 0
	badHost := noIP != nil && noName
	if badPort || badHost || len(given) > maxLength {
		return "", fail.BadAddress(given)
	}
	return net.JoinHostPort(host, port), nil
}
