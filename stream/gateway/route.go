package gateway

import (
	"net"
	"net/netip"
	"strings"

	"btrmesh/certs"
)

// Route says how to reach a gateway.
type Route struct {
	ID        certs.ID // zero accepts any gateway, for a caller that knows only an address
	Addresses []string // host:port
}

// An appliance announces gateways among its addresses. A membership record accepts only the form host:port,
// and a dial ignores an entry whose host is not an IP address.
const (
	// Offer is the entry of a member that is a gateway itself.
	Offer = "gateway.btrmesh.invalid:1"

	viaHost = ".via."  // ID.via.HOST:PORT
	viaIPv6 = ".via6." // the same, with dashes for the colons of an IPv6 address
)

// Announcement returns the entry that tells other members to call through the gateway id at address.
func Announcement(id certs.ID, address string) (string, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", err
	}
	entry := id.String() + viaHost + host + ":" + port
	if strings.Contains(host, ":") {
		entry = id.String() + viaIPv6 + strings.ReplaceAll(host, ":", "-") + ":" + port
	}
	return entry, certs.CheckAddress(entry)
}

// ParseAnnouncement returns the route in an entry that Announcement made, or false for any other address.
func ParseAnnouncement(entry string) (Route, bool) {
	name, port, err := net.SplitHostPort(entry)
	if err != nil {
		return Route{}, false
	}
	idText, _, _ := strings.Cut(name, ".")
	id, err := certs.ParseID(idText)
	if err != nil || id.IsZero() {
		return Route{}, false
	}
	host, ok := announcedHost(name[len(idText):])
	address := net.JoinHostPort(host, port)
	if !ok || certs.CheckAddress(address) != nil {
		return Route{}, false
	}
	return Route{ID: id, Addresses: []string{address}}, true
}

func announcedHost(text string) (string, bool) {
	dashed, isIPv6 := strings.CutPrefix(text, viaIPv6)
	if !isIPv6 {
		return strings.CutPrefix(text, viaHost)
	}
	host := strings.ReplaceAll(dashed, "-", ":")
	_, err := netip.ParseAddr(host)
	return host, err == nil
}
