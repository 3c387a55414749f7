//go:build root

package connect

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// Both machines have more container bridges than an appliance advertises addresses. The bridges have
// lower interface indexes than the network card, and the same addresses on both machines.
//
//test:full
func TestPair_PrefersLANOverContainerBridges(t *testing.T) {
	l := lab.New(t)
	for i, name := range []string{"nas-a", "nas-b"} {
		a := l.Prepare(name, fmt.Sprintf("10.77.0.%d", i+1), lab.PoolSize)
		a.Namespace, a.Listen = l.Namespace(name), ":7945"
		for n := range 17 {
			bridge := fmt.Sprintf("br-%d", n)
			lab.MustRun(t, "ip", "-n", a.Namespace, "link", "add", bridge, "type", "bridge")
			lab.MustRun(t, "ip", "-n", a.Namespace, "addr", "add", fmt.Sprintf("172.%d.0.1/16", 17+n), "dev", bridge)
			lab.MustRun(t, "ip", "-n", a.Namespace, "link", "set", bridge, "up")
		}
		a.Wire = l.Plug(name, i, a.Addr)
		lab.MustRun(t, "ip", "-n", a.Namespace, "route", "add", "default", "via", "10.77.0.254")
		l.Nodes = append(l.Nodes, a)
		a.Start()
	}
	a, b := l.Nodes[0], l.Nodes[1]
	var invite struct{ Item control.Invite }
	err := json.Unmarshal([]byte(a.Must("pair", "invite", "--no-wait", "--json")), &invite)
	if err != nil || invite.Item.Address != a.Addr {
		t.Errorf("the invite has address %q, want %s (%v)", invite.Item.Address, a.Addr, err)
	}
	b.Refuses(problem.ExitNotAllowed, "172.17.0.1 is nas-b itself", "pair", "join", invite.Item.Code,
		"--at", "172.17.0.1")
	b.Must("pair", "join", invite.Item.Code, "--at", a.Addr)
}

// The listen address is assigned only after the daemon has started.
func TestDaemon_StartsBeforeNetwork(t *testing.T) {
	l := lab.New(t, "nas-a")
	a, b := l.Nodes[0], l.Prepare("nas-b", "10.77.0.2", lab.PoolSize)
	b.Namespace = l.Namespace(b.Name)
	a.Start()
	b.Start()
	if status := b.Must("status", "--verbose"); !strings.Contains(status, "this machine has no address 10.77.0.2") {
		t.Errorf("status does not report the missing address:\n%s", status)
	}
	b.Wire = l.Plug(b.Name, 1, b.Addr)
	lab.Pair(b, a)
	if status := b.Must("status", "--verbose"); strings.Contains(status, "no address") {
		t.Errorf("status still reports a missing address:\n%s", status)
	}
}

//test:full
func TestAddresses_ReachableOneIsAnnounced(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b", "nas-c")
	inviter := l.Nodes[0]
	inviter.Start()
	for n, a := range l.Nodes[1:] {
		// The kernel lists addresses in the order in which they were added, so the reachable one comes last.
		lab.MustRun(t, "ip", "-n", a.Namespace, "addr", "del", a.Addr+"/24", "dev", "eth0")
		for i := range peers.MostAddresses {
			lab.MustRun(t, "ip", "-n", a.Namespace, "addr", "add", fmt.Sprintf("172.%d.%d.1/24", 17+n, i), "dev", "eth0")
		}
		lab.MustRun(t, "ip", "-n", a.Namespace, "addr", "add", a.Addr+"/24", "dev", "eth0")
		a.Listen = ":7945"
		a.Start()
		lab.Pair(inviter, a)
	}
	l.WaitFor("nas-b reaches nas-c", func() string {
		if err := l.Nodes[1].Pings(l.Nodes[2]); err != nil {
			return err.Error()
		}
		return ""
	})
}
