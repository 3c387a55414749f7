package peers

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/cluster/discover"
	"btrmesh/stream"
)

// dialBackInterval limits the attempts per peer process. If both sides forward a port, each replaces
// the other's connection this often.
const dialBackInterval = time.Hour

// ReverseNATLinks replaces connections that peers dialled through this appliance's NAT, because they
// break when the NAT assigns a new port. It runs until ctx is done.
func (s *Set) ReverseNATLinks(ctx context.Context) error {
	if s.Interfaces == nil { // a simulated network has no routes
		return nil
	}
	type attempt struct {
		instance [16]byte
		at       time.Time
	}
	attempts := map[certs.ID]attempt{}
	tick := time.NewTicker(stream.DialBackAfter)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		for _, l := range s.Net.Links() {
			last := attempts[l.Peer]
			triedRecently := last.instance == l.Instance && time.Since(last.at) < dialBackInterval
			if !triedRecently && time.Since(l.Since) >= stream.DialBackAfter && entersNAT(l, discover.SourceAddr) {
				attempts[l.Peer] = attempt{l.Instance, time.Now()}
				s.dialBack(ctx, l.Peer)
			}
		}
	}
}

// entersNAT reports whether a peer dialled l over UDP from a public address to a private one.
func entersNAT(l stream.Link, sourceAddr func(remote netip.Addr) netip.Addr) bool {
	remote, err := netip.ParseAddrPort(l.Addr)
	return err == nil && !l.Dialled && !l.TCP && !l.Punched && isPublic(remote.Addr()) && sourceAddr(remote.Addr()).IsPrivate()
}

func isPublic(a netip.Addr) bool { return a.IsGlobalUnicast() && !a.IsPrivate() }

// dialBack dials the permanent addresses of a peer. An address that was only observed may be a
// temporary port of the peer's own NAT.
func (s *Set) dialBack(ctx context.Context, id certs.ID) {
	addresses := slices.Clone(s.remembered(id).SetByHand)
	for _, announced := range s.Members.Snapshot().Members[id].Description.Addresses {
		if at, err := netip.ParseAddrPort(announced); err == nil && isPublic(at.Addr()) {
			addresses = append(addresses, announced)
		}
	}
	if len(addresses) == 0 {
		return
	}
	if err := s.Net.DialBack(ctx, id, addresses[:min(len(addresses), MostAddresses)]); err != nil {
		s.Log.Debug("cannot dial back through the NAT", "peer", id.Short(), "err", err)
	}
}
