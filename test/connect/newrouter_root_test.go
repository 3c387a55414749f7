//go:build root

package connect

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"btrmesh/test/support/lab"
)

// A new router gives every appliance an address in another subnet. nas-a and nas-b keep running, and nas-c is off until they have
// met again. Only multicast DNS can connect them.
//
//test:full
func TestNewRouter_RealNetwork(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b", "nas-c")
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	for _, n := range l.Nodes {
		n.Listen = ":7945"
		lab.MustRun(t, "ip", "-n", n.Namespace, "route", "add", "default", "via", "10.77.0.254")
		n.Start()
	}
	lab.Pair(a, b)
	lab.Pair(a, c)
	l.WaitUntilOnline()
	task, share := a.Replicates("photos", b)

	c.Kill(syscall.SIGTERM)
	for i, n := range l.Nodes {
		lab.MustRun(t, "ip", "-n", n.Namespace, "addr", "del", n.Addr+"/24", "dev", "eth0")
		n.Addr = fmt.Sprintf("192.168.178.%d", 20+i)
		lab.MustRun(t, "ip", "-n", n.Namespace, "addr", "add", n.Addr+"/24", "dev", "eth0")
		lab.MustRun(t, "ip", "-n", n.Namespace, "route", "replace", "default", "via", "192.168.178.1")
	}
	if err := os.WriteFile(filepath.Join(share, "new"), []byte("saved after the change"), 0o644); err != nil {
		t.Fatal(err)
	}
	took := l.WaitFor("nas-a reaches nas-b", func() string {
		if err := a.Pings(b); err != nil {
			return err.Error()
		}
		return ""
	})
	t.Logf("nas-a reached nas-b after %s", took)
	c.Start()
	a.Must("sync")
	lab.WantEqual(a, b, task, "photos")
	l.WaitUntilOnline()
}
