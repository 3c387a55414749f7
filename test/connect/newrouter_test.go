package connect

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// renumber restarts all members in another subnet, and returns their true announcements.
func renumber(f *meshtest.Cluster) map[certs.ID][]string {
	for _, m := range f.Nodes {
		m.Halt()
	}
	announced := map[certs.ID][]string{}
	for i, m := range f.Nodes {
		m.Conn = f.NewSocket(9, 1+i)
		m.Start()
		announced[m.Identity.ID()] = []string{m.Addr()}
	}
	return announced
}

//test:race
func TestNewRouter_MembersFindEachOther(t *testing.T) {
	meshtest.WithMesh(t, 3, func(f *meshtest.Cluster) {
		var searches atomic.Int64
		announced := renumber(f)
		f.Announce(func() map[certs.ID][]string {
			searches.Add(1)
			return announced
		})
		f.WantSeen(15*time.Second, control.Online, f.Nodes, f.Nodes)

		before := searches.Load()
		time.Sleep(time.Minute)
		meshtest.Pause(time.Second, f.Nodes...) // the new addresses are stored
		f.WantSeen(5*time.Second, control.Online, f.Nodes, f.Nodes)
		time.Sleep(time.Minute)
		if more := searches.Load() - before; more > 0 {
			f.T.Errorf("%d searches while all members answer", more)
		}
	})
}

func TestNewRouter_FalseAnnouncementsChangeNothing(t *testing.T) {
	meshtest.WithCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, stranger := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		f.WantSeen(10*time.Second, control.Online, []*meshtest.Member{a}, []*meshtest.Member{b})
		var searches atomic.Int64
		f.Announce(func() map[certs.ID][]string {
			unused := fmt.Sprintf("10.0.8.%d:7945", searches.Add(1))
			return map[certs.ID][]string{b.Identity.ID(): {stranger.Addr(), unused}, stranger.Identity.ID(): {stranger.Addr()}}
		})
		b.Halt()
		time.Sleep(3 * time.Minute)
		if n := searches.Load(); n < 2 || n > 6 {
			f.T.Errorf("%d searches in three minutes", n)
		}
		if known := a.Peers.Addresses(b.Identity.ID()); !slices.Equal(known, []string{b.Addr()}) {
			f.T.Errorf("nas-b has the addresses %v", known)
		}
		if a.StateOf(b) != control.Offline || a.Peers.Connected(stranger.Identity.ID()) || len(a.MemberNames()) != 2 {
			f.T.Errorf("nas-b is %s, and the members are %v", a.StateOf(b), a.MemberNames())
		}
		b.Start()
		f.WantSeen(10*time.Second, control.Online, []*meshtest.Member{a}, []*meshtest.Member{b})
	})
}

func TestNewRouter_WithoutDiscoveryTheHintsNameTheCure(t *testing.T) {
	for name, move := range map[string]func(*meshtest.Cluster){
		"new subnet": func(f *meshtest.Cluster) { renumber(f) },
		"another appliance has the old address": func(f *meshtest.Cluster) {
			old := f.Nodes[1].Conn
			renumber(f)
			f.Nodes[2].Halt()
			f.Nodes[2].Conn = old
			f.Nodes[2].Start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithCluster(t, 3, func(f *meshtest.Cluster) {
				a, b := f.Nodes[0], f.Nodes[1]
				meshtest.PairNodes(a, b)
				meshtest.SmallShare(a)
				a.Add("photos", b, 3600)
				time.Sleep(5 * time.Second)
				move(f)
				time.Sleep(30 * time.Second)
				_, pingErr := a.Ping(a.Ctx(), control.ApplianceRequest{Appliance: b.Name})
				for command, hints := range map[string][]string{
					"ping":   problem.AsError(pingErr).Hints.Strings(),
					"sync":   a.WantSyncFailure("nas-b").Error.Hints.Strings(),
					"status": a.Overview().Causes[0].Hints.Strings(),
					"doctor": a.FailedChecks("reach")[0].Fixes.Strings(),
				} {
					if !strings.Contains(strings.Join(hints, "\n"), "appliance address nas-b add HOST") {
						f.T.Errorf("%s hints %q", command, hints)
					}
				}
			})
		})
	}
}
