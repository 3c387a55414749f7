//go:build root

package connect

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// receivedBytes returns the bytes that an appliance's network interface has received.
func receivedBytes(a *lab.Appliance) int64 {
	a.T.Helper()
	out, err := a.Inside("cat", "/proc/net/dev").Output()
	_, counters, found := strings.Cut(string(out), "eth0:")
	if err != nil || !found {
		a.T.Fatalf("no counters: %v", err)
	}
	return lab.Number(a.T, strings.Fields(counters)[0])
}

//test:long
func TestGateway_SharesReplicateBehindEveryKindOfRouter(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		a, b lab.RouterKind
		path string
		size int
	}{
		"ordinary":      {path: control.PathDirect, size: 200e6},
		"early packets": {lab.RouterKind{AcceptsEarly: true}, lab.RouterKind{AcceptsEarly: true}, control.PathDirect, 8e6},
		"double NAT":    {lab.RouterKind{IsDouble: true}, lab.RouterKind{IsDouble: true}, control.PathDirect, 8e6},
		"random ports":  {lab.RouterKind{RandomPorts: true}, lab.RouterKind{RandomPorts: true}, control.PathGateway, 8e6},
		"blocked UDP":   {lab.RouterKind{BlocksUDP: true}, lab.RouterKind{BlocksUDP: true}, control.PathGateway, 8e6},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := lab.NewInternet(t)
			server := n.AddGateway()
			a, _ := n.AddHome("nas-a", c.a)
			b, _ := n.AddHome("nas-b", c.b)
			lab.PairThrough(server, a, b)
			n.WaitForPath(c.path, a, b)
			lab.Fill(t, a.Share("photos"), "video", c.size)
			a.Must("protect", "--yes")
			a.Must("sync")
			lab.WantEqual(a, b, "photos-nas-b", "photos")

			passed := float64(receivedBytes(server)) / float64(c.size)
			t.Logf("the gateway received %.2f%% of the share's size", 100*passed)
			if (c.path == control.PathDirect) != (passed < 0.05) {
				t.Errorf("that does not suit the path %q", c.path)
			}
			shown := map[string]string{control.PathDirect: "direct", control.PathGateway: "via " + server.Addr}[c.path]
			for _, command := range [][]string{{"status", "--verbose"}, {"ping", "nas-b", "--count", "1"}, {"doctor", "--verbose"}} {
				if out, _, _ := a.Run(command...); !strings.Contains(out, shown) {
					t.Errorf("%s does not say %q:\n%s", command[0], shown, out)
				}
			}
		})
	}
}

// wantRunSurvives calls disrupt during a run, which must succeed as one run and repeat little.
func wantRunSurvives(t *testing.T, a, b *lab.Appliance, disrupt func()) {
	t.Helper()
	const size = 48 << 20
	task, share := a.Replicates("photos", b)
	a.Must("appliance", "limit", b.Name, "2M")
	lab.Fill(t, share, "video", size)
	run := a.Begin(task)
	a.Eventually(lab.Patience, "the target has applied a part", func() bool {
		p := lab.Progress(a, task)
		return p != nil && p.AppliedBytes > size/4
	})
	disrupt()
	a.Must("appliance", "limit", b.Name, "off")
	a.Eventually(4*lab.Patience, "the run ends", func() bool {
		_, isOver := a.IsOver(task, run)
		return isOver
	})
	lab.WantEqual(a, b, task, "photos")
	if all := lab.Outcomes(a, b, task, "photos@"+a.Name); slices.ContainsFunc(all, func(o string) bool { return !strings.HasSuffix(o, " ok") }) {
		t.Errorf("the runs are %q", all)
	}
	if last := a.Sends(task)[0]; last.ResumedBytes == 0 {
		t.Errorf("the run began again instead of resuming: %+v", last)
	}
}

//test:full
func TestGateway_RealRunSurvivesItsRestart(t *testing.T) {
	t.Parallel()
	n := lab.NewInternet(t)
	server := n.AddGateway()
	a, _ := n.AddHome("nas-a", lab.RouterKind{RandomPorts: true})
	b, _ := n.AddHome("nas-b", lab.RouterKind{})
	lab.PairThrough(server, a, b)
	n.WaitForPath(control.PathGateway, a, b)
	wantRunSurvives(t, a, b, func() {
		server.Kill(syscall.SIGKILL)
		server.Start()
	})
}

//test:long
func TestGateway_RealRunSurvivesTheEndOfAPunchedPath(t *testing.T) {
	t.Parallel()
	n := lab.NewInternet(t)
	server := n.AddGateway()
	a, router := n.AddHome("nas-a", lab.RouterKind{})
	b, _ := n.AddHome("nas-b", lab.RouterKind{})
	lab.PairThrough(server, a, b)
	n.WaitForPath(control.PathDirect, a, b)
	wantRunSurvives(t, a, b, func() { router.Rules("add rule ip router through meta l4proto udp drop") })
	n.WaitForPath(control.PathGateway, a, b)
}

//test:full
func TestGateway_MemberIsUsedOnceTheHintIsFollowed(t *testing.T) {
	t.Parallel()
	n := lab.NewInternet(t)
	server, old := n.AddServer("server"), n.AddServer("nas-old")
	server.Start()
	old.StartRelease(lab.PreviousRelease())
	a, _ := n.AddHome("nas-a", lab.RouterKind{RandomPorts: true})
	b, _ := n.AddHome("nas-b", lab.RouterKind{RandomPorts: true})
	for _, joiner := range []*lab.Appliance{a, b} {
		lab.Pair(server, joiner)
	}
	n.WaitFor("nas-b is unreachable", func() string { return n.Missing([]*lab.Appliance{b}, control.Unreachable, a) })
	for _, command := range [][]string{{"status"}, {"ping", "nas-b", "--count", "1"}, {"doctor"}} {
		out, diag, _ := a.Run(command...)
		if text := out + diag; !strings.Contains(text, "behind NAT") || !strings.Contains(text, "on server: sudo btrmesh gateway on") {
			t.Errorf("%s does not name NAT and the remedy:\n%s", command[0], text)
		}
	}

	lab.Pair(server, old)
	server.Must("gateway", "on")
	n.WaitForPath(control.PathGateway, a, b)
	n.WaitUntilOnline()
	b.Must("pool", "allow", "tank", "--all-members")
	old.Must("pool", "allow", "tank", a.Name)
	a.Must("pool", "allow", "tank", old.Name)
	for _, way := range [][2]*lab.Appliance{{a, b}, {a, old}, {old, a}} {
		share := way[0].Name + "-to-" + way[1].Name
		task, _ := way[0].Replicates(share, way[1])
		lab.WantEqual(way[0], way[1], task, share)
	}
}
