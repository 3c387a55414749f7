package demo

import (
	"net"
	"net/netip"
	"slices"
	"testing"
)

func TestFreeAddresses_DifferAndAreNotEphemeral(t *testing.T) {
	for range 100 {
		addresses, err := freeAddresses(t.Context(), randomPort(), 4)
		must(t, err)
		slices.Sort(addresses)
		if len(slices.Compact(slices.Clone(addresses))) != 4 {
			t.Fatalf("got %v, want 4 different addresses", addresses)
		}
		for _, address := range addresses {
			if netip.MustParseAddrPort(address).Port() >= firstEphemeral {
				t.Fatalf("Linux may give %s to another socket", address)
			}
		}
	}
}

func TestFreeAddresses_PassOverAPortInUse(t *testing.T) {
	held, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp4", "127.0.0.1:0")
	must(t, err)
	defer held.Close() //nolint:errcheck // nothing is sent
	taken := held.LocalAddr().String()

	addresses, err := freeAddresses(t.Context(), int(netip.MustParseAddrPort(taken).Port()), 2)
	if err != nil || len(addresses) != 2 || slices.Contains(addresses, taken) {
		t.Errorf("got %v, %v; want 2 addresses other than %s", addresses, err, taken)
	}
}
