//go:build root

package connect

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/testtier"
)

//test:full
func TestMesh_RecoversFromKillPartitionAndMove(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 5)
	wantKilledSeen(t, l, l.Nodes[1])
	wantPartitionHeals(t, l)
	wantMovedFound(t, l, l.Nodes[3])
}

func wantKilledSeen(t *testing.T, l *lab.Lab, b *lab.Appliance) {
	t.Helper()
	b.Kill(syscall.SIGKILL)
	gone := l.WaitFor(b.Name+" is offline for all", func() string {
		return l.Missing([]*lab.Appliance{b}, control.Offline, l.Without(b)...)
	})
	start := time.Now()
	b.Start()
	l.WaitFor(b.Name+" is back", func() string { return l.Missing(l.Nodes, control.Online) })
	t.Logf("offline for all %v after kill -9, online again %v after its start",
		gone.Round(time.Millisecond), time.Since(start).Round(time.Millisecond))
}

// wantPartitionHeals isolates the first two appliances from the other three, and checks that they
// reconnect when the partition ends.
func wantPartitionHeals(t *testing.T, l *lab.Lab) {
	t.Helper()
	near, far := l.Nodes[:2], l.Nodes[2:]
	for _, a := range near {
		a.Rules(fmt.Sprintf("table ip cut {\nchain in { type filter hook input priority 0; ip saddr { %[1]s } drop; }\n"+
			"chain out { type filter hook output priority 0; ip daddr { %[1]s } drop; }\n}", addressesOf(far)))
	}
	apart := l.WaitFor("each side sees the other offline", func() string {
		return l.Missing(far, control.Offline, near...) + l.Missing(near, control.Offline, far...)
	})
	time.Sleep(testtier.Choose(0, 90*time.Second)) // with -long, wait until every connection has timed out
	l.WaitFor("all are online within one side", func() string {
		return l.Missing(near, control.Online, near...) + l.Missing(far, control.Online, far...)
	})
	for _, a := range near {
		a.Rules("delete table ip cut")
	}
	healed := l.WaitFor("all are online again", func() string { return l.Missing(l.Nodes, control.Online) })
	t.Logf("partition detected after %v, healed within %v", apart.Round(time.Millisecond), healed.Round(time.Millisecond))
}

func addressesOf(list []*lab.Appliance) string {
	var addresses []string
	for _, a := range list {
		addresses = append(addresses, a.Addr)
	}
	return strings.Join(addresses, ", ")
}

// wantMovedFound restarts d at a new address and checks that its incoming and outgoing tasks still run.
func wantMovedFound(t *testing.T, l *lab.Lab, d *lab.Appliance) {
	t.Helper()
	c, e := l.Nodes[2], l.Nodes[4]
	to, _ := c.Replicates("to-the-moved", d)
	from, _ := d.Replicates("from-the-moved", e)
	d.Kill(syscall.SIGTERM)
	old := d.Addr
	d.Addr = "10.77.0.104"
	lab.MustRun(t, "ip", "-n", d.Namespace, "addr", "del", old+"/24", "dev", "eth0")
	lab.MustRun(t, "ip", "-n", d.Namespace, "addr", "add", d.Addr+"/24", "dev", "eth0")
	d.Start()
	healed := l.WaitFor(d.Name+" is online", func() string { return l.Missing(l.Nodes, control.Online) })
	c.Must("task", "run", to, "--wait")
	d.Must("task", "run", from, "--wait")
	t.Logf("found at its new address within %v", healed.Round(time.Millisecond))
}

//test:full
func TestMesh_StaysOnlineWithPacketLoss(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 5)
	for _, a := range l.Nodes {
		a.Rules("table ip loss {\nchain in { type filter hook input priority 0; udp dport 7945 numgen random mod 100 < 20 drop; }\n}")
	}
	l.WantOnlineFor(testtier.Choose(20*time.Second, time.Minute))
}

//test:long
func TestMesh_StaysOnlineDuringTransfers(t *testing.T) {
	l := lab.NewMesh(t, 4)
	senders := []*lab.Appliance{l.Nodes[0], l.Nodes[2]}
	var tasks []string
	for i, a := range senders {
		task, share := a.Replicates("photos", l.Nodes[2*i+1])
		lab.Fill(t, share, "big", testtier.Choose(250, 2000)<<20)
		tasks = append(tasks, task)
	}
	start := time.Now()
	first, second := senders[0].Begin(tasks[0]), senders[1].Begin(tasks[1])
	gone, _ := l.OfflineDuring(func() bool {
		_, one := senders[0].IsOver(tasks[0], first)
		_, other := senders[1].IsOver(tasks[1], second)
		return !one || !other
	})
	if len(gone) > 0 {
		t.Errorf("offline while transfers ran: %q", gone)
	}
	t.Logf("watched two transfers at once for %v", time.Since(start).Round(time.Millisecond))
	for i, a := range senders {
		if run := lab.Items[control.Run](a, "task", "history", tasks[i])[0]; run.Result != control.ResultOK {
			t.Errorf("%s: %+v", a.Name, run)
		}
	}
}
