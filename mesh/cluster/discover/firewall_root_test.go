//go:build root

package discover

import (
	"testing"
	"time"
)

//test:full
func TestFind_BehindFirewall(t *testing.T) {
	for name, addresses := range map[string][]string{
		"IPv4": {"192.168.77.1/24", "192.168.77.2/24"},
		"IPv6": {"fd77::1/64", "fd77::2/64"},
	} {
		t.Run(name, func(t *testing.T) {
			ns := lanNamespaces(t, addresses...)
			mustRun(t, "ip", "-n", ns[0], "route", "add", "default", "dev", "lan0")
			mustRun(t, "ip", "netns", "exec", ns[0], "nft", `add table inet firewall
				add chain inet firewall input { type filter hook input priority 0; }
				add rule inet firewall input udp dport != 5353 drop`)
			announce(t, ns[1], "nas-b")
			var found []Found
			for tries := 0; len(found) == 0 && tries < 15; tries++ { // nas-b may not have started yet
				found = find(t, ns[0], "nas-a", 2*time.Second)
			}
			if len(found) != 1 || found[0].Name != "nas-b" {
				t.Errorf("found %+v, want nas-b", found)
			}
		})
	}
}
