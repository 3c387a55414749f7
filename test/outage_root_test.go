//go:build root

package test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestMesh_RecoversFromKillPartitionAndMove(t *testing.T) {
	t.Parallel()
	l := newMesh(t, 5)
	wantKilledSeen(t, l, l.nodes[1])
	wantPartitionHeals(t, l)
	wantMovedFound(t, l, l.nodes[3])
}

func wantKilledSeen(t *testing.T, l *lab, b *appliance) {
	t.Helper()
	b.kill(syscall.SIGKILL)
	gone := l.waitFor(b.name+" is offline for all", func() string {
		return l.missing([]*appliance{b}, control.Offline, l.without(b)...)
	})
	start := time.Now()
	b.start()
	l.waitFor(b.name+" is back", func() string { return l.missing(l.nodes, control.Online) })
	t.Logf("offline for all %v after kill -9, online again %v after its start",
		gone.Round(time.Millisecond), time.Since(start).Round(time.Millisecond))
}

// wantPartitionHeals isolates the first two appliances from the other three, and checks that they
// reconnect when the partition ends.
func wantPartitionHeals(t *testing.T, l *lab) {
	t.Helper()
	near, far := l.nodes[:2], l.nodes[2:]
	for _, a := range near {
		a.rules(fmt.Sprintf("table ip cut {\nchain in { type filter hook input priority 0; ip saddr { %[1]s } drop; }\n"+
			"chain out { type filter hook output priority 0; ip daddr { %[1]s } drop; }\n}", addressesOf(far)))
	}
	apart := l.waitFor("each side sees the other offline", func() string {
		return l.missing(far, control.Offline, near...) + l.missing(near, control.Offline, far...)
	})
	time.Sleep(lasting(0, 90*time.Second)) // with -long, wait until every connection has timed out
	l.waitFor("all are online within one side", func() string {
		return l.missing(near, control.Online, near...) + l.missing(far, control.Online, far...)
	})
	for _, a := range near {
		a.rules("delete table ip cut")
	}
	healed := l.waitFor("all are online again", func() string { return l.missing(l.nodes, control.Online) })
	t.Logf("partition detected after %v, healed within %v", apart.Round(time.Millisecond), healed.Round(time.Millisecond))
}

func addressesOf(list []*appliance) string {
	var addresses []string
	for _, a := range list {
		addresses = append(addresses, a.addr)
	}
	return strings.Join(addresses, ", ")
}

// wantMovedFound restarts d at a new address and checks that its incoming and outgoing tasks still run.
func wantMovedFound(t *testing.T, l *lab, d *appliance) {
	t.Helper()
	c, e := l.nodes[2], l.nodes[4]
	to, _ := c.replicates("to-the-moved", d)
	from, _ := d.replicates("from-the-moved", e)
	d.kill(syscall.SIGTERM)
	old := d.addr
	d.addr = "10.77.0.104"
	mustRun(t, "ip", "-n", d.ns, "addr", "del", old+"/24", "dev", "eth0")
	mustRun(t, "ip", "-n", d.ns, "addr", "add", d.addr+"/24", "dev", "eth0")
	d.start()
	healed := l.waitFor(d.name+" is online", func() string { return l.missing(l.nodes, control.Online) })
	c.must("task", "run", to, "--wait")
	d.must("task", "run", from, "--wait")
	t.Logf("found at its new address within %v", healed.Round(time.Millisecond))
}

func TestMesh_StaysOnlineWithPacketLoss(t *testing.T) {
	t.Parallel()
	l := newMesh(t, 5)
	for _, a := range l.nodes {
		a.rules("table ip loss {\nchain in { type filter hook input priority 0; udp dport 7945 numgen random mod 100 < 20 drop; }\n}")
	}
	l.wantOnlineFor(lasting(20*time.Second, time.Minute))
}

func TestMesh_StaysOnlineDuringTransfers(t *testing.T) {
	l := newMesh(t, 4)
	senders := []*appliance{l.nodes[0], l.nodes[2]}
	var tasks []string
	for i, a := range senders {
		task, share := a.replicates("photos", l.nodes[2*i+1])
		fill(t, share, "big", inLongForm(250, 2000)<<20)
		tasks = append(tasks, task)
	}
	start := time.Now()
	first, second := senders[0].begin(tasks[0]), senders[1].begin(tasks[1])
	gone, _ := l.offlineDuring(func() bool {
		_, one := senders[0].isOver(tasks[0], first)
		_, other := senders[1].isOver(tasks[1], second)
		return !one || !other
	})
	if len(gone) > 0 {
		t.Errorf("offline while transfers ran: %q", gone)
	}
	t.Logf("watched two transfers at once for %v", time.Since(start).Round(time.Millisecond))
	for i, a := range senders {
		if run := items[control.Run](a, "task", "history", tasks[i])[0]; run.Result != control.ResultOK {
			t.Errorf("%s: %+v", a.name, run)
		}
	}
}
