package peers

import (
	"net/netip"
	"testing"

	"btrmesh/stream"
)

func TestEntersNAT(t *testing.T) {
	const public = "203.0.113.1:7945"
	for name, c := range map[string]struct {
		link  stream.Link
		local string
		want  bool
	}{
		"public to private": {stream.Link{Addr: public}, "192.168.1.2", true},
		"dialled here":      {stream.Link{Addr: public, Dialled: true}, "192.168.1.2", false},
		"TCP":               {stream.Link{Addr: public, TCP: true}, "192.168.1.2", false},
		"both public":       {stream.Link{Addr: public}, "198.51.100.1", false},
		"LAN":               {stream.Link{Addr: "192.168.1.3:7945"}, "192.168.1.2", false},
		"Tailscale":         {stream.Link{Addr: "100.64.0.1:7945"}, "100.64.0.2", false},
	} {
		source := func(netip.Addr) netip.Addr { return netip.MustParseAddr(c.local) }
		if got := entersNAT(c.link, source); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
