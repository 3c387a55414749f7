//go:build root

package connect

import (
	"fmt"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// addBehindRouter creates an appliance behind a NAT router that drops inbound connections. Peers can
// reach it only over connections that it dialled.
func addBehindRouter(l *lab.Lab, name string) *lab.Appliance {
	l.T.Helper()
	const router, outside, gateway = "router", 99, "192.168.9.1"
	a := l.Prepare(name, "192.168.9.2", lab.PoolSize)
	a.Namespace = l.Namespace(name)
	ns := l.Namespace(router)
	a.Wire = l.Plug(router, outside, fmt.Sprintf("10.77.0.%d", outside))
	lab.MustRun(l.T, "ip", "-n", ns, "link", "add", "lan", "type", "veth", "peer", "name", "eth0", "netns", a.Namespace)
	lab.MustRun(l.T, "ip", "-n", ns, "addr", "add", gateway+"/24", "dev", "lan")
	lab.MustRun(l.T, "ip", "-n", ns, "link", "set", "lan", "up")
	lab.MustRun(l.T, "ip", "-n", a.Namespace, "addr", "add", a.Addr+"/24", "dev", "eth0")
	lab.MustRun(l.T, "ip", "-n", a.Namespace, "link", "set", "eth0", "up")
	lab.MustRun(l.T, "ip", "-n", a.Namespace, "route", "add", "default", "via", gateway)
	gate := &lab.Appliance{T: l.T, Name: router, Namespace: ns}
	if out, err := gate.Inside("sysctl", "-q", "-w", "net.ipv4.ip_forward=1").CombinedOutput(); err != nil {
		l.T.Fatalf("forward: %v\n%s", err, out)
	}
	gate.Rules(`table ip nat {
chain out { type nat hook postrouting priority 100; oifname "eth0" masquerade; }
chain through { type filter hook forward priority 0; iifname "eth0" ct state new drop; }
chain in { type filter hook input priority 0; iifname "eth0" ct state new drop; }
}`)
	return a
}

//test:full
func TestNAT_ReplicatesInBothDirections(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 2)
	a, b := l.Nodes[0], l.Nodes[1]
	hidden := addBehindRouter(l, "nas-nat")
	hidden.Start()
	lab.Pair(a, hidden)
	a.Must("pool", "allow", "tank", hidden.Name)
	hidden.Must("pool", "allow", "tank", b.Name)
	l.Nodes = append(l.Nodes, hidden)
	seen := l.WaitFor("all are online everywhere", func() string { return l.Missing(l.Nodes, control.Online) })
	t.Logf("the appliance behind a router is online for all %v after it joined", seen.Round(time.Millisecond))

	for _, way := range []struct{ from, to *lab.Appliance }{{hidden, a}, {a, hidden}, {b, hidden}} {
		task, share := way.from.Replicates("of-"+way.from.Name, way.to)
		lab.Mutate(t, share, 7, 300)
		way.from.Must("task", "run", task, "--wait")
		lab.WantEqual(way.from, way.to, task, "of-"+way.from.Name)
	}
}
