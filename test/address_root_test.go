//go:build root

package test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"btrmesh/mesh/control"
)

// Both machines have more container bridges than an appliance advertises addresses. The bridges have
// lower interface indexes than the network card, and the same addresses on both machines.
func TestPair_PrefersLANOverContainerBridges(t *testing.T) {
	l := newLab(t)
	for i, name := range []string{"nas-a", "nas-b"} {
		a := l.prepare(name, fmt.Sprintf("10.77.0.%d", i+1), poolSize)
		a.ns, a.listen = l.namespace(name), ":7945"
		for n := range 17 {
			bridge := fmt.Sprintf("br-%d", n)
			mustRun(t, "ip", "-n", a.ns, "link", "add", bridge, "type", "bridge")
			mustRun(t, "ip", "-n", a.ns, "addr", "add", fmt.Sprintf("172.%d.0.1/16", 17+n), "dev", bridge)
			mustRun(t, "ip", "-n", a.ns, "link", "set", bridge, "up")
		}
		a.wire = l.plug(name, i, a.addr)
		mustRun(t, "ip", "-n", a.ns, "route", "add", "default", "via", "10.77.0.254")
		l.nodes = append(l.nodes, a)
		a.start()
	}
	a, b := l.nodes[0], l.nodes[1]
	var invite struct{ Item control.Invite }
	err := json.Unmarshal([]byte(a.must("pair", "invite", "--no-wait", "--json")), &invite)
	if err != nil || invite.Item.Address != a.addr {
		t.Errorf("the invite has address %q, want %s (%v)", invite.Item.Address, a.addr, err)
	}
	b.refuses(control.ExitNotAllowed, "172.17.0.1 is nas-b itself", "pair", "join", invite.Item.Code,
		"--at", "172.17.0.1")
	b.must("pair", "join", invite.Item.Code, "--at", a.addr)
}

// The listen address is assigned only after the daemon has started.
func TestDaemon_StartsBeforeNetwork(t *testing.T) {
	l := newLab(t, "nas-a")
	a, b := l.nodes[0], l.prepare("nas-b", "10.77.0.2", poolSize)
	b.ns = l.namespace(b.name)
	a.start()
	b.start()
	if status := b.must("status"); !strings.Contains(status, "this machine has no address 10.77.0.2") {
		t.Errorf("status does not report the missing address:\n%s", status)
	}
	b.wire = l.plug(b.name, 1, b.addr)
	pair(b, a)
	if status := b.must("status"); strings.Contains(status, "no address") {
		t.Errorf("status still reports a missing address:\n%s", status)
	}
}
