package discover

import (
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/fstest"
)

// at returns a place with prefixes.
func at(texts ...string) place {
	var p place
	for _, text := range texts {
		p.prefixes = append(p.prefixes, netip.MustParsePrefix(text))
	}
	return p
}

// addrsOf parses addresses.
func addrsOf(texts ...string) []netip.Addr {
	var list []netip.Addr
	for _, text := range texts {
		list = append(list, netip.MustParseAddr(text))
	}
	return list
}

func TestAddressOnOurNetworkIsTaken(t *testing.T) {
	ours := []place{at("192.168.1.10/24", "fd00::10/64"), at("10.0.0.10/8")}
	for want, claimed := range map[string][]netip.Addr{
		"192.168.1.11": addrsOf("172.17.0.1", "10.0.0.11", "192.168.1.11"),
		"10.1.2.3":     addrsOf("172.17.0.1", "10.1.2.3"),
		"fd00::11":     addrsOf("203.0.113.7", "fd00::11"),
		"203.0.113.7":  addrsOf("203.0.113.7", "198.51.100.1"),
	} {
		if got := nearest(claimed, ours); got != netip.MustParseAddr(want) {
			t.Errorf("of %v %s is taken, want %s", claimed, got, want)
		}
	}
}

func TestEachPlaceHasAnAddressBeforeAnyHasTwo(t *testing.T) {
	list := []place{at("10.0.0.1/8", "10.0.0.2/8", "10.0.0.3/8"), at("192.168.1.1/24"), at("fd00::1/64", "fd00::2/64")}
	want := addrsOf("10.0.0.1", "192.168.1.1", "fd00::1", "10.0.0.2", "fd00::2", "10.0.0.3")
	if got := addresses(list); !slices.Equal(got, want) {
		t.Errorf("addresses are %v, want %v", got, want)
	}
}

// TestAddressesOfTheLANComeBeforeThoseOfContainers has a docker0 with a lower
// number than the network card, as it is after the card's driver was loaded anew.
func TestAddressesOfTheLANComeBeforeThoseOfContainers(t *testing.T) {
	const up = net.FlagUp | net.FlagRunning | net.FlagMulticast
	cards := fstest.MapFS{
		"docker0/bridge/x": {}, "docker0/lower_veth1": {},
		"br0/bridge/x": {}, "br0/lower_bond0": {}, "bond0/lower_eth1": {}, "eth1/device": {},
		"eth0/device": {}, "eth2/device": {},
	}
	from := addrsOf("192.168.1.10", "10.8.0.2") // a tunnel took the default route of one version
	var list []place
	for _, one := range []struct {
		name  string
		flags net.Flags
		at    place
		want  worth
	}{
		{"docker0", up, at("172.17.0.1/16", "fd17::1/64"), enclosed},
		{"eth2", net.FlagUp, at("192.168.3.10/24"), enclosed},
		{"wg0", up | net.FlagPointToPoint, at("10.8.0.2/24"), virtual},
		{"zt0", up, at("10.9.0.2/24"), virtual},
		{"br0", up, at("192.168.2.10/24"), wired},
		{"eth0", up, at("192.168.1.10/24", "fd00::10/64"), routed},
	} {
		one.at.iface = net.Interface{Name: one.name, Flags: one.flags}
		if one.at.worth = one.at.judge(from, cards); one.at.worth != one.want {
			t.Errorf("%s is worth %d, want %d", one.name, one.at.worth, one.want)
		}
		list = append(list, one.at)
	}
	rank(list)
	want := addrsOf("192.168.1.10", "192.168.2.10", "10.8.0.2", "10.9.0.2", "fd00::10", "172.17.0.1", "192.168.3.10", "fd17::1")
	if got := addresses(list); !slices.Equal(got, want) {
		t.Errorf("addresses are %v, want %v", got, want)
	}
}

func TestOnlyAddressesOthersCanUseAreAnnounced(t *testing.T) {
	var addrs []net.Addr
	for _, text := range []string{"127.0.0.1/8", "fe80::1/64", "192.168.1.1/24", "169.254.3.4/16", "fd00::1/64", "::1/128", "2001:db8::1/64"} {
		ip, network, err := net.ParseCIDR(text)
		if err != nil {
			t.Fatal(err)
		}
		addrs = append(addrs, &net.IPNet{IP: ip, Mask: network.Mask})
	}
	got := addresses([]place{{prefixes: prefixes(addrs)}})
	if want := addrsOf("192.168.1.1", "fd00::1", "2001:db8::1", "169.254.3.4"); !slices.Equal(got, want) {
		t.Errorf("addresses are %v, want %v", got, want)
	}
}
