package peers

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/discover"
)

// DefaultPort is the UDP port of an appliance unless it is told another.
const DefaultPort = 7945

// MostAddresses bounds what is told of, and tried for, one appliance. So many of the
// longest fit into its description.
const MostAddresses = 12

// Addresses lists where a peer may be reached, the likeliest first: where it was
// last, what a person said, what it says itself.
func (s *Set) Addresses(id certs.ID) []string {
	var list []string
	for _, a := range s.KnownAddresses(id) {
		list = append(list, a.Address)
	}
	return list
}

// KnownAddresses is Addresses with where each is known from.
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

// ListenAddresses lists where this appliance may be reached, the likeliest first:
// the address it listens on, or all of the machine's that others may reach.
func (s *Set) ListenAddresses() []string {
	if s.ListenHost.IsValid() {
		return []string{netip.AddrPortFrom(s.ListenHost, s.Port).String()}
	}
	own, err := discover.Addresses()
	if err != nil {
		s.Log.Warn("own addresses not listed", "err", err)
	}
	list := make([]string, 0, MostAddresses)
	for _, a := range own[:min(len(own), MostAddresses)] {
		list = append(list, netip.AddrPortFrom(a, s.Port).String())
	}
	return list
}

// ListensAt tells whether what is sent to address arrives at this very appliance.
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

// hasAddress tells whether the machine has an address now.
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

// ListenConditions tells that nobody can reach this appliance at the address it was
// told to listen on. It does so by itself as soon as the machine has the address.
func (s *Set) ListenConditions() []control.Condition {
	if !s.ListenHost.IsValid() || s.hasAddress(s.ListenHost) {
		return nil
	}
	return []control.Condition{{
		Code: "address.missing", Level: control.Critical, Hints: []string{"ip address"},
		Text: fmt.Sprintf("this machine has no address %s, on which %s is to listen; it waits for it.", s.ListenHost, s.Name()),
	}}
}

// CleanAddresses drops what a peer says it listens on and that is no address.
func CleanAddresses(given []string) []string {
	return slices.DeleteFunc(slices.Clone(given), func(a string) bool {
		_, err := netip.ParseAddrPort(a)
		return err != nil
	})
}

// FullAddress reads HOST or HOST:PORT and completes it by the default port. An
// IPv6 address without a port may stand in brackets or not.
func FullAddress(given string) (string, error) {
	host, port, err := net.SplitHostPort(given)
	if err != nil {
		host, port = given, strconv.Itoa(DefaultPort)
		if inner, ok := strings.CutPrefix(given, "["); ok && strings.HasSuffix(inner, "]") {
			host = strings.TrimSuffix(inner, "]")
		}
	}
	_, noIP := netip.ParseAddr(host)
	noName := host == "" || strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || strings.ContainsRune(":/[]%@", r) })
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || noIP != nil && noName || len(given) > 255 {
		return "", fail.BadAddress(given)
	}
	return net.JoinHostPort(host, port), nil
}
