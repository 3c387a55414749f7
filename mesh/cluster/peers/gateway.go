package peers

import (
	"net/netip"
	"slices"

	"btrmesh/certs"
	"btrmesh/stream/gateway"
)

// maxMemberGateways is the number of members that the others use as gateways. It limits idle connections, and the time
// to give up on a peer.
const maxMemberGateways = 3

// MemberGateways returns the members that are gateways and that all others use. This appliance may be one of them.
func (s *Set) MemberGateways() (ids []certs.ID) {
	for id, m := range s.Members.Snapshot().Members {
		if slices.Contains(m.Description.Addresses, gateway.Offer) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, certs.ID.Compare)
	return ids[:min(len(ids), maxMemberGateways)]
}

// GatewaysOf returns the gateways at which a peer registers.
func (s *Set) GatewaysOf(peer certs.ID) (routes []gateway.Route) {
	for _, id := range s.MemberGateways() {
		if id != peer && id != s.Me {
			routes = append(routes, gateway.Route{ID: id, Addresses: s.Addresses(id)})
		}
	}
	for _, route := range announcedGateways(s.Members.Snapshot().Members[peer]) {
		if route.ID != s.Me {
			routes = append(routes, route)
		}
	}
	return routes
}

// HasGatewayTo reports whether a gateway could connect this appliance and a peer, in either direction.
func (s *Set) HasGatewayTo(peer certs.ID) bool {
	return peer != s.Me && len(s.GatewaysOf(peer))+len(announcedGateways(s.Members.Snapshot().Members[s.Me])) > 0
}

func announcedGateways(m certs.Member) (routes []gateway.Route) {
	for _, entry := range m.Description.Addresses {
		if route, ok := gateway.ParseAnnouncement(entry); ok {
			routes = append(routes, route)
		}
	}
	return routes
}

// GatewayName returns the name of a gateway that is a member, or else its address.
func (s *Set) GatewayName(id certs.ID) string {
	if s.Members.Has(id) {
		return s.NameOf(id)
	}
	for _, m := range append([]certs.Member{s.Members.Snapshot().Members[s.Me]}, s.Others()...) {
		for _, route := range announcedGateways(m) {
			if route.ID == id {
				return route.Addresses[0]
			}
		}
	}
	return id.Short()
}

// PossibleGateway returns a member that this appliance reaches on a path that would also work for others.
func (s *Set) PossibleGateway() (certs.ID, bool) {
	var best certs.ID
	for _, l := range s.Net.Links() {
		at, err := netip.ParseAddrPort(l.Addr)
		if err == nil && dialable(l) && (best.IsZero() || !isBehindNAT(at.Addr())) {
			best = l.Peer
		}
	}
	return best, !best.IsZero()
}

// IsLikelyBehindNAT reports whether a peer has only private addresses, while the mesh reaches beyond the local network.
// Two homes often use the same private range, so it does not matter whether those addresses look local.
func (s *Set) IsLikelyBehindNAT(peer certs.ID) bool {
	announced := CleanAddresses(s.Members.Snapshot().Members[peer].Description.Addresses)
	hasPublicAddress := slices.ContainsFunc(announced, func(a string) bool { return !isBehindNAT(netip.MustParseAddrPort(a).Addr()) })
	if hasPublicAddress {
		return false
	}
	for _, l := range s.Net.Links() {
		if at, err := netip.ParseAddrPort(l.Addr); err == nil && !s.isOnLocalNetwork(at.Addr()) {
			return true
		}
	}
	return false
}

// carrierNAT is the range that providers use behind their own NAT (RFC 6598).
var carrierNAT = netip.MustParsePrefix("100.64.0.0/10")

func isBehindNAT(a netip.Addr) bool { return a.IsPrivate() || carrierNAT.Contains(a) }

func (s *Set) isOnLocalNetwork(a netip.Addr) bool {
	if s.Interfaces == nil { // a simulated network has no routes
		return isBehindNAT(a)
	}
	own, err := s.Interfaces()
	if err != nil {
		return isBehindNAT(a)
	}
	for _, address := range own {
		if network, err := netip.ParsePrefix(address.String()); err == nil && network.Contains(a.WithZone("")) {
			return true
		}
	}
	return false
}
