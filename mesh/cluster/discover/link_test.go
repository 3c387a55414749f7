package discover

import (
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/fstest"
)

// linkWith returns a link with the given prefixes.
func linkWith(texts ...string) link {
	var p link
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

func TestNearest_PrefersLocalSubnet(t *testing.T) {
	local := []link{linkWith("192.168.1.10/24", "fd00::10/64"), linkWith("10.0.0.10/8")}
	for want, claimed := range map[string][]netip.Addr{
		"192.168.1.11": addrsOf("172.17.0.1", "10.0.0.11", "192.168.1.11"),
		"10.1.2.3":     addrsOf("172.17.0.1", "10.1.2.3"),
		"fd00::11":     addrsOf("203.0.113.7", "fd00::11"),
		"203.0.113.7":  addrsOf("203.0.113.7", "198.51.100.1"),
	} {
		if got := nearest(claimed, local); got != netip.MustParseAddr(want) {
			t.Errorf("nearest(%v) = %s, want %s", claimed, got, want)
		}
	}
}

func TestAddresses_RoundRobin(t *testing.T) {
	list := []link{
		linkWith("10.0.0.1/8", "10.0.0.2/8", "10.0.0.3/8"), linkWith("192.168.1.1/24"),
		linkWith("fd00::1/64", "fd00::2/64"),
	}
	want := addrsOf("10.0.0.1", "192.168.1.1", "fd00::1", "10.0.0.2", "fd00::2", "10.0.0.3")
	if got := addresses(list); !slices.Equal(got, want) {
		t.Errorf("addresses are %v, want %v", got, want)
	}
}

// In this test docker0 has a lower interface index than the network card, as happens
// after the card's driver is reloaded.
func TestAddresses_LANBeforeContainers(t *testing.T) {
	const up = net.FlagUp | net.FlagRunning | net.FlagMulticast
	sysNet := fstest.MapFS{
		"docker0/bridge/x": {}, "docker0/lower_veth1": {},
		"br0/bridge/x": {}, "br0/lower_bond0": {}, "bond0/lower_eth1": {}, "eth1/device": {},
		"eth0/device": {}, "eth2/device": {},
	}
	from := addrsOf("192.168.1.10", "10.8.0.2") // a tunnel carries one of the default routes
	var list []link
	for _, tc := range []struct {
		name  string
		flags net.Flags
		link  link
		want  priority
	}{
		{"docker0", up, linkWith("172.17.0.1/16", "fd17::1/64"), isolated},
		{"eth2", net.FlagUp, linkWith("192.168.3.10/24"), isolated},
		{"wg0", up | net.FlagPointToPoint, linkWith("10.8.0.2/24"), virtual},
		{"zt0", up, linkWith("10.9.0.2/24"), virtual},
		{"br0", up, linkWith("192.168.2.10/24"), physical},
		{"eth0", up, linkWith("192.168.1.10/24", "fd00::10/64"), routed},
	} {
		tc.link.iface = net.Interface{Name: tc.name, Flags: tc.flags}
		tc.link.priority = tc.link.classify(from, sysNet)
		if tc.link.priority != tc.want {
			t.Errorf("%s has priority %d, want %d", tc.name, tc.link.priority, tc.want)
		}
		list = append(list, tc.link)
	}
	rank(list)
	want := addrsOf("192.168.1.10", "192.168.2.10", "10.8.0.2", "10.9.0.2", "fd00::10", "172.17.0.1", "192.168.3.10",
		"fd17::1")
	if got := addresses(list); !slices.Equal(got, want) {
		t.Errorf("addresses are %v, want %v", got, want)
	}
}

func TestAddresses_OmitsUnusable(t *testing.T) {
	var addrs []net.Addr
	for _, text := range []string{
		"127.0.0.1/8", "fe80::1/64", "192.168.1.1/24", "169.254.3.4/16", "fd00::1/64",
		"::1/128", "2001:db8::1/64",
	} {
		ip, network, err := net.ParseCIDR(text)
		if err != nil {
			t.Fatal(err)
		}
		addrs = append(addrs, &net.IPNet{IP: ip, Mask: network.Mask})
	}
	got := addresses([]link{{prefixes: prefixes(addrs)}})
	if want := addrsOf("192.168.1.1", "fd00::1", "2001:db8::1", "169.254.3.4"); !slices.Equal(got, want) {
		t.Errorf("addresses are %v, want %v", got, want)
	}
}
