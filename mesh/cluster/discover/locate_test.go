package discover

import (
	"net/netip"
	"reflect"
	"testing"

	"btrmesh/certs"
)

func TestOnLink_DropsOtherSubnets(t *testing.T) {
	a, b := certs.ID{1}, certs.ID{2}
	at := func(id certs.ID, address string) Found {
		return Found{Presence{ID: id}, netip.MustParseAddrPort(address)}
	}
	local := []link{{prefixes: []netip.Prefix{netip.MustParsePrefix("192.168.7.5/24"), netip.MustParsePrefix("fd07::5/64")}}}
	got := onLink([]Found{at(a, "192.168.7.9:7945"), at(a, "198.51.100.1:22"), at(a, "[fd07::9]:7945"), at(b, "192.168.8.9:7945")}, local)
	if want := map[certs.ID][]string{a: {"192.168.7.9:7945", "[fd07::9]:7945"}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
