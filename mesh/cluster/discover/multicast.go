package discover

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/mdns"
	"github.com/miekg/dns"
	"golang.org/x/time/rate"
)

// multicastZone repeats its answers to searches by multicast. The mdns library answers only by unicast
// to a random port, and a stateful firewall drops that even if the mDNS port is open.
type multicastZone struct {
	zone  mdns.Zone
	iface net.Interface
	log   *slog.Logger
	limit *rate.Limiter
}

func newMulticastZone(zone mdns.Zone, iface net.Interface, log *slog.Logger) multicastZone {
	return multicastZone{zone, iface, log, rate.NewLimiter(rate.Every(time.Second), 1)} // RFC 6762, section 6
}

// Records implements mdns.Zone.
func (z multicastZone) Records(q dns.Question) []dns.RR {
	records := z.zone.Records(q)
	isSearch := q.Qtype == dns.TypePTR && q.Name == dns.Fqdn(service+"."+domain)
	if isSearch && z.limit.Allow() {
		if err := z.multicast(records); err != nil { // common, as an interface may lack one IP version
			z.log.Debug("mDNS answer not multicast", "interface", z.iface.Name, "err", err)
		}
	}
	return records
}

func (z multicastZone) multicast(records []dns.RR) error {
	answer := dns.Msg{Response: true, Authoritative: true, Compress: true, Answer: records}
	packet, err := answer.Pack()
	if err != nil {
		return err
	}
	return errors.Join(z.send("udp4", "224.0.0.251:5353", packet), z.send("udp6", "[ff02::fb]:5353", packet))
}

// send sends packet to a group from the group's own port, as mDNS requires.
func (z multicastZone) send(network, group string, packet []byte) error {
	to := net.UDPAddrFromAddrPort(netip.MustParseAddrPort(group))
	conn, err := net.ListenMulticastUDP(network, &z.iface, to)
	if err != nil {
		return err
	}
	_, err = conn.WriteToUDP(packet, to)
	return errors.Join(err, conn.Close())
}
