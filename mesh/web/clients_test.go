package web

import (
	"net"
	"net/netip"
	"testing"

	"btrmesh/state"
)

func TestIsNearby(t *testing.T) {
	own := []net.Addr{
		&net.IPNet{IP: net.ParseIP("203.0.113.5"), Mask: net.CIDRMask(28, 32)},
		&net.IPNet{IP: net.ParseIP("2001:db8:1::5"), Mask: net.CIDRMask(64, 128)},
	}
	for client, want := range map[string]bool{
		"127.0.0.1": true, "::1": true, "10.1.2.3": true, "172.31.0.1": true, "192.168.7.7": true, "::ffff:192.168.7.7": true,
		"fd7a:115c:a1e0::1": true, "fe80::1%eth0": true, "169.254.7.7": true, "100.64.0.1": true, "100.127.255.254": true,
		"203.0.113.14": true, "::ffff:203.0.113.14": true, "2001:db8:1::99": true,
		"100.63.255.255": false, "100.128.0.1": false, "172.32.0.1": false, "203.0.113.17": false, "::ffff:198.51.100.1": false,
		"2001:db8:2::5": false,
	} {
		if got := isNearby(netip.MustParseAddr(client), own); got != want {
			t.Errorf("%s: got %t", client, got)
		}
	}
}

func TestSettings_AnswersOnlyNearby(t *testing.T) {
	for name, c := range map[string]struct {
		settings Settings
		stored   state.Page
		want     bool
	}{
		"web setup":          {stored: state.Page{Listen: "0.0.0.0:8485"}, want: true},
		"web listen":         {stored: state.Page{Listen: "0.0.0.0:8485", AnswersAll: true}},
		"one address, 1.3.0": {stored: state.Page{Listen: "203.0.113.5:8485"}},
		"configuration file": {settings: Settings{Listen: "0.0.0.0:8485"}, stored: state.Page{Listen: "0.0.0.0:8485"}},
	} {
		if got := c.settings.answersOnlyNearby(c.stored); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
