//go:build root

package connect

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/testtier"
)

// UDP is dropped at the receiver, so the sender sees no error. The connection must fall back to TCP, and
// return to UDP once that works again.
//
//test:long
func TestMesh_FallsBackToTCP(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 2)
	a, b := l.Nodes[0], l.Nodes[1]
	task, share := a.Replicates("photos", b)
	wantTransport(a, b, control.UDP)

	for _, n := range l.Nodes {
		n.Rules("table inet cut {\nchain in { type filter hook input priority 0; meta l4proto udp drop; }\n}")
	}
	over := l.WaitFor("they are online through TCP", func() string { return notOver(l, control.TCP) })
	t.Logf("through TCP %v after UDP was blocked", over.Round(time.Millisecond))
	wantTransport(a, b, control.TCP)
	if out := a.Must("ping", b.Name, "--count", "1"); !strings.Contains(out, "over tcp") {
		t.Errorf("ping: %s", out)
	}
	l.WantOnlineFor(testtier.Choose(10*time.Second, time.Minute))
	b.Kill(syscall.SIGTERM)
	b.Start()
	again := l.WaitFor("it is online again", func() string { return notOver(l, control.TCP) })
	t.Logf("through TCP %v after a restart", again.Round(time.Millisecond))
	lab.Fill(t, share, "big", 64<<20)
	a.Must("task", "run", task, "--wait")
	lab.WantEqual(a, b, task, "photos")
	run := lab.Items[control.Run](a, "task", "history", task)[0]
	if run.Result != control.ResultOK || !strings.HasPrefix(run.LanesWhy, "tcp: no answer over udp") {
		t.Errorf("%+v", run)
	}

	for _, n := range l.Nodes {
		n.Rules("delete table inet cut")
	}
	back := l.WaitFor("they are back on UDP", func() string { return notOver(l, control.UDP) })
	t.Logf("back on UDP %v after it was unblocked", back.Round(time.Millisecond))
	wantTransport(a, b, control.UDP)
}

// notOver describes the peers that are not online over transport. It returns "" if all are.
func notOver(l *lab.Lab, transport string) string {
	l.T.Helper()
	var wrong []string
	for _, a := range l.Nodes {
		for _, one := range lab.Items[control.Appliance](a, "appliance", "list") {
			if !one.Self && (one.State != control.Online || one.Transport != transport) {
				wrong = append(wrong, one.Name+" is "+one.State+" over "+one.Transport+" for "+a.Name)
			}
		}
	}
	return strings.Join(wrong, ", ")
}

// wantTransport checks that a ping from a to b uses transport.
func wantTransport(a *lab.Appliance, b *lab.Appliance, transport string) {
	a.T.Helper()
	p, err := control.Call(a.T.Context(), a.Client, control.RoutePing, control.ApplianceRequest{Appliance: b.Name})
	if err != nil || p.Value.Transport != transport {
		a.T.Errorf("ping of %s from %s: %+v, %v; want %s", b.Name, a.Name, p.Value, err, transport)
	}
}
