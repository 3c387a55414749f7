//go:build root

package test

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/control"
)

// receivedBytes returns the bytes that an appliance's network interface has received.
func (a *appliance) receivedBytes() int64 {
	a.t.Helper()
	out, err := a.inside("cat", "/proc/net/dev").Output()
	_, counters, found := strings.Cut(string(out), "eth0:")
	if err != nil || !found {
		a.t.Fatalf("no counters: %v", err)
	}
	return number(a.t, strings.Fields(counters)[0])
}

func TestGateway_SharesReplicateBehindEveryKindOfRouter(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		a, b routerKind
		path string
		size int
	}{
		"ordinary":      {path: control.PathDirect, size: 200e6},
		"early packets": {routerKind{acceptsEarly: true}, routerKind{acceptsEarly: true}, control.PathDirect, 8e6},
		"double NAT":    {routerKind{isDouble: true}, routerKind{isDouble: true}, control.PathDirect, 8e6},
		"random ports":  {routerKind{randomPorts: true}, routerKind{randomPorts: true}, control.PathGateway, 8e6},
		"blocked UDP":   {routerKind{blocksUDP: true}, routerKind{blocksUDP: true}, control.PathGateway, 8e6},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newInternet(t)
			server := n.addGateway()
			a, _ := n.addHome("nas-a", c.a)
			b, _ := n.addHome("nas-b", c.b)
			pairThrough(server, a, b)
			n.waitForPath(c.path, a, b)
			fill(t, a.share("photos"), "video", c.size)
			a.must("protect", "--yes")
			a.must("sync")
			wantEqual(a, b, "photos-nas-b", "photos")

			passed := float64(server.receivedBytes()) / float64(c.size)
			t.Logf("the gateway received %.2f%% of the share's size", 100*passed)
			if (c.path == control.PathDirect) != (passed < 0.05) {
				t.Errorf("that does not suit the path %q", c.path)
			}
			shown := map[string]string{control.PathDirect: "direct", control.PathGateway: "via " + server.addr}[c.path]
			for _, command := range [][]string{{"status"}, {"ping", "nas-b", "--count", "1"}, {"doctor"}} {
				if out, _, _ := a.run(command...); !strings.Contains(out, shown) {
					t.Errorf("%s does not say %q:\n%s", command[0], shown, out)
				}
			}
		})
	}
}

// wantRunSurvives calls disrupt during a run, which must succeed as one run and repeat little.
func wantRunSurvives(t *testing.T, a, b *appliance, disrupt func()) {
	t.Helper()
	const size = 48 << 20
	task, share := a.replicates("photos", b)
	a.must("appliance", "limit", b.name, "2M")
	fill(t, share, "video", size)
	run := a.begin(task)
	a.eventually(patience, "the target has applied a part", func() bool {
		p := progress(a, task)
		return p != nil && p.AppliedBytes > size/4
	})
	disrupt()
	a.must("appliance", "limit", b.name, "off")
	a.eventually(4*patience, "the run ends", func() bool {
		_, isOver := a.isOver(task, run)
		return isOver
	})
	wantEqual(a, b, task, "photos")
	if all := outcomes(a, b, task, "photos@"+a.name); slices.ContainsFunc(all, func(o string) bool { return !strings.HasSuffix(o, " ok") }) {
		t.Errorf("the runs are %q", all)
	}
	if last := a.sends(task)[0]; last.ResumedBytes == 0 {
		t.Errorf("the run began again instead of resuming: %+v", last)
	}
}

func TestGateway_RunSurvivesItsRestart(t *testing.T) {
	t.Parallel()
	n := newInternet(t)
	server := n.addGateway()
	a, _ := n.addHome("nas-a", routerKind{randomPorts: true})
	b, _ := n.addHome("nas-b", routerKind{})
	pairThrough(server, a, b)
	n.waitForPath(control.PathGateway, a, b)
	wantRunSurvives(t, a, b, func() {
		server.kill(syscall.SIGKILL)
		server.start()
	})
}

func TestGateway_RunSurvivesTheEndOfAPunchedPath(t *testing.T) {
	t.Parallel()
	n := newInternet(t)
	server := n.addGateway()
	a, router := n.addHome("nas-a", routerKind{})
	b, _ := n.addHome("nas-b", routerKind{})
	pairThrough(server, a, b)
	n.waitForPath(control.PathDirect, a, b)
	wantRunSurvives(t, a, b, func() { router.rules("add rule ip router through meta l4proto udp drop") })
	n.waitForPath(control.PathGateway, a, b)
}

func TestGateway_MemberIsUsedOnceTheHintIsFollowed(t *testing.T) {
	t.Parallel()
	n := newInternet(t)
	server, old := n.addServer("server"), n.addServer("nas-old")
	server.start()
	old.startRelease(releaseEca60df)
	a, _ := n.addHome("nas-a", routerKind{randomPorts: true})
	b, _ := n.addHome("nas-b", routerKind{randomPorts: true})
	for _, joiner := range []*appliance{a, b} {
		pair(server, joiner)
	}
	n.waitFor("nas-b is unreachable", func() string { return n.missing([]*appliance{b}, control.Unreachable, a) })
	for _, command := range [][]string{{"status"}, {"ping", "nas-b", "--count", "1"}, {"doctor"}} {
		out, diag, _ := a.run(command...)
		if text := out + diag; !strings.Contains(text, "behind NAT") || !strings.Contains(text, "on server: sudo btrmesh gateway on") {
			t.Errorf("%s does not name NAT and the remedy:\n%s", command[0], text)
		}
	}

	pair(server, old)
	server.must("gateway", "on")
	n.waitForPath(control.PathGateway, a, b)
	n.waitUntilOnline()
	b.must("pool", "allow", "tank", "--all-members")
	old.must("pool", "allow", "tank", a.name)
	a.must("pool", "allow", "tank", old.name)
	for _, way := range [][2]*appliance{{a, b}, {a, old}, {old, a}} {
		share := way[0].name + "-to-" + way[1].name
		task, _ := way[0].replicates(share, way[1])
		wantEqual(way[0], way[1], task, share)
	}
}
