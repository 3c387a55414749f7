//go:build root

package test

import (
	"fmt"
	"testing"

	"btrmesh/mesh/peers"
)

func TestAddresses_ReachableOneIsAnnounced(t *testing.T) {
	t.Parallel()
	l := newLab(t, "nas-a", "nas-b", "nas-c")
	inviter := l.nodes[0]
	inviter.start()
	for n, a := range l.nodes[1:] {
		// The kernel lists addresses in the order in which they were added, so the reachable one comes last.
		mustRun(t, "ip", "-n", a.ns, "addr", "del", a.addr+"/24", "dev", "eth0")
		for i := range peers.MostAddresses {
			mustRun(t, "ip", "-n", a.ns, "addr", "add", fmt.Sprintf("172.%d.%d.1/24", 17+n, i), "dev", "eth0")
		}
		mustRun(t, "ip", "-n", a.ns, "addr", "add", a.addr+"/24", "dev", "eth0")
		a.listen = ":7945"
		a.start()
		pair(inviter, a)
	}
	l.waitFor("nas-b reaches nas-c", func() string {
		if err := l.nodes[1].pings(l.nodes[2]); err != nil {
			return err.Error()
		}
		return ""
	})
}
