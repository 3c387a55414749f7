//go:build root

package test

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// UDP is dropped at the receiver, so the sender sees no error. The connection must fall back to TCP, and
// return to UDP once that works again.
func TestMesh_FallsBackToTCP(t *testing.T) {
	t.Parallel()
	l := newMesh(t, 2)
	a, b := l.nodes[0], l.nodes[1]
	task, share := a.replicates("photos", b)
	a.wantTransport(b, control.UDP)

	for _, n := range l.nodes {
		n.rules("table inet cut {\nchain in { type filter hook input priority 0; meta l4proto udp drop; }\n}")
	}
	over := l.waitFor("they are online through TCP", func() string { return l.notOver(control.TCP) })
	t.Logf("through TCP %v after UDP was blocked", over.Round(time.Millisecond))
	a.wantTransport(b, control.TCP)
	if out := a.must("ping", b.name, "--count", "1"); !strings.Contains(out, "over tcp") {
		t.Errorf("ping: %s", out)
	}
	l.wantOnlineFor(lasting(10*time.Second, time.Minute))
	b.kill(syscall.SIGTERM)
	b.start()
	again := l.waitFor("it is online again", func() string { return l.notOver(control.TCP) })
	t.Logf("through TCP %v after a restart", again.Round(time.Millisecond))
	fill(t, share, "big", 64<<20)
	a.must("task", "run", task, "--wait")
	wantEqual(a, b, task, "photos")
	run := items[control.Run](a, "task", "history", task)[0]
	if run.Result != control.ResultOK || !strings.HasPrefix(run.LanesWhy, "tcp: no answer over udp") {
		t.Errorf("%+v", run)
	}

	for _, n := range l.nodes {
		n.rules("delete table inet cut")
	}
	back := l.waitFor("they are back on UDP", func() string { return l.notOver(control.UDP) })
	t.Logf("back on UDP %v after it was unblocked", back.Round(time.Millisecond))
	a.wantTransport(b, control.UDP)
}

// notOver describes the peers that are not online over transport. It returns "" if all are.
func (l *lab) notOver(transport string) string {
	l.t.Helper()
	var wrong []string
	for _, a := range l.nodes {
		for _, one := range items[control.Appliance](a, "appliance", "list") {
			if !one.Self && (one.State != control.Online || one.Transport != transport) {
				wrong = append(wrong, one.Name+" is "+one.State+" over "+one.Transport+" for "+a.name)
			}
		}
	}
	return strings.Join(wrong, ", ")
}

// wantTransport checks that a ping from a to b uses transport.
func (a *appliance) wantTransport(b *appliance, transport string) {
	a.t.Helper()
	p, err := control.Call(a.t.Context(), a.client, control.RoutePing, control.ApplianceRequest{Appliance: b.name})
	if err != nil || p.Value.Transport != transport {
		a.t.Errorf("ping of %s from %s: %+v, %v; want %s", b.name, a.name, p.Value, err, transport)
	}
}
