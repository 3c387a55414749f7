package connect

import (
	"slices"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestAddress_MovedApplianceIsFound(t *testing.T) {
	meshtest.WithMesh(t, 4, func(f *meshtest.Cluster) {
		t := f.T
		moved, rest := f.Nodes[2], f.Except(f.Nodes[2])
		meshtest.Allow(t, moved, control.AllowPool{Appliance: "nas-d"})
		d := f.Nodes[3]
		d.NewShare("photos", map[string]string{"one": "1"})
		d.Add("photos", moved, 60)
		time.Sleep(5 * time.Second)
		moved.Halt()
		moved.Conn = f.NewSocket(9, 77)
		moved.Start()
		f.WantSeen(meshtest.RecoveryTimeout, control.Online, rest, []*meshtest.Member{moved})
		f.WantSeen(meshtest.RecoveryTimeout, control.Online, []*meshtest.Member{moved}, rest)
		d.Write("photos", map[string]string{"one": "changed"})
		time.Sleep(2 * time.Minute)
		moved.WantReplicaOf(d, "photos")
		for _, m := range rest {
			if got := m.ApplianceDetails(moved).Address; got != "10.0.9.77" {
				t.Errorf("%s shows nas-c at %s", m.Name, got)
			}
		}
	})
}

func TestAddress_MovedAppliancesReconnectThroughUnmovedPeer(t *testing.T) {
	meshtest.WithMesh(t, 4, func(f *meshtest.Cluster) {
		moved := f.Nodes[1:]
		for _, m := range moved {
			m.Halt()
		}
		for i, m := range moved {
			m.Conn = f.NewSocket(9, 1+i)
			m.Start()
		}
		f.WantSeen(meshtest.RecoveryTimeout, control.Online, f.Nodes, f.Nodes)
	})
}

// blockOutbound prevents m from dialling out. It drops m's packets to any peer that has not sent to m
// in the last minute.
func blockOutbound(f *meshtest.Cluster, m *meshtest.Member) {
	f.DropPackets(meshtest.Gate(m.Gets, m.Sent, m.RemoteAddr))
}

// behindNAT lets m only dial out. It drops packets from any peer that m has not sent to in the last
// minute.
func behindNAT(f *meshtest.Cluster, m *meshtest.Member) {
	f.DropPackets(meshtest.Gate(m.Sent, m.Gets, m.RemoteAddr))
}

func TestAddress_ManualAddressReachesPeerWithWrongAnnouncement(t *testing.T) {
	meshtest.WithCluster(t, 3, func(f *meshtest.Cluster) {
		t := f.T
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		b.Halt()
		b.Listen = "10.0.200.200:7945" // a private address behind a router
		b.Start()
		a.Admit(b)
		blockOutbound(f, b)
		a.Admit(c)
		f.WantMembers(2*time.Second, []*meshtest.Member{a, c}, a, b, c)
		time.Sleep(meshtest.RecoveryTimeout)
		_, err := c.Ping(c.Ctx(), control.ApplianceRequest{Appliance: "nas-b"})
		meshtest.WantCode(t, err, problem.CodePeerUnreachable)
		added, err := c.ChangeAddress(c.Ctx(), control.ChangeAddress{Appliance: "nas-b", Address: "10.0.0.2"})
		if err != nil || added.Addresses[0].Address != "10.0.0.2:7945" || added.Addresses[0].From != control.AddressAdded {
			t.Errorf("added: %+v, %v", added, err)
		}
		if _, err := c.Ping(c.Ctx(), control.ApplianceRequest{Appliance: "nas-b"}); err != nil {
			t.Errorf("ping after adding the address: %v", err)
		}
		f.WantSeen(10*time.Second, control.Online, []*meshtest.Member{c}, []*meshtest.Member{b})
		if got := c.ApplianceDetails(b).Addresses; len(got) < 2 ||
			!slices.ContainsFunc(got, func(a control.Address) bool { return a.Address == "10.0.200.200:7945" }) {
			t.Errorf("addresses of nas-b: %+v", got)
		}
		_, err = c.ChangeAddress(c.Ctx(), control.ChangeAddress{Appliance: "nas-b", Address: "10.0.0.2", Remove: true})
		if err != nil {
			t.Error(err)
		}
		_, err = c.ChangeAddress(c.Ctx(), control.ChangeAddress{Appliance: "nas-b", Address: "10.0.0.2", Remove: true})
		meshtest.WantCode(t, err, problem.CodeAddressNotFound)
	})
}

// The moved appliance can announce its new address only through a third member.
func TestPing_TriesAddressesLearnedInFlight(t *testing.T) {
	meshtest.WithMesh(t, 3, func(f *meshtest.Cluster) {
		moved, c := f.Nodes[1], f.Nodes[2]
		moved.Halt()
		moved.Conn = f.NewSocket(9, 77)
		unasked := meshtest.Gate(moved.Gets, moved.Sent, moved.RemoteAddr)
		f.DropPackets(func(p simnet.Packet) bool { return unasked(p) && c.Gets(p) })
		pinged := make(chan error, 1)
		go func() {
			_, err := c.Ping(c.Ctx(), control.ApplianceRequest{Appliance: "nas-b"})
			pinged <- err
		}()
		time.Sleep(time.Second)
		moved.Start()
		if err := <-pinged; err != nil {
			f.T.Error(err)
		}
	})
}

// No peer can dial nas-b, so nas-b must open every connection.
//
//test:full
func TestNAT_ApplianceSendsAndReceives(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 3, func(f *meshtest.Cluster) {
		t := f.T
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.Allow(t, a, control.AllowPool{Appliance: "nas-b"})
		meshtest.Allow(t, b, control.AllowPool{})
		a.NewShare("photos", map[string]string{"one": "1"})
		b.NewShare("films", map[string]string{"one": "1"})
		behindNAT(f, b)
		time.Sleep(meshtest.RecoveryTimeout)
		a.Add("photos", b, 60)
		b.Add("films", a, 60)
		time.Sleep(5 * time.Second)
		b.WantReplicaOf(a, "photos")
		a.WantReplicaOf(b, "films")
		for _, m := range []*meshtest.Member{a, b} {
			m.Restart()
			f.WantSeen(meshtest.RecoveryTimeout, control.Online, f.Nodes, f.Nodes)
			a.Write("photos", map[string]string{"one": m.Name})
			b.Write("films", map[string]string{"one": m.Name})
			time.Sleep(2 * time.Minute)
			b.WantReplicaOf(a, "photos")
			a.WantReplicaOf(b, "films")
		}
	})
}
