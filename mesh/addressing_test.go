package mesh

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/mesh/control"
)

// recoveryTimeout is the time allowed for recovery from a network fault.
const recoveryTimeout = time.Minute

func TestAddress_MovedApplianceIsFound(t *testing.T) {
	withMesh(t, 4, func(f *cluster) {
		t := f.t
		moved, rest := f.nodes[2], f.except(f.nodes[2])
		allow(t, moved, control.AllowPool{Appliance: "nas-d"})
		d := f.nodes[3]
		d.newShare("photos", map[string]string{"one": "1"})
		d.add("photos", moved, 60)
		time.Sleep(5 * time.Second)
		moved.halt()
		moved.conn = f.newSocket(9, 77)
		moved.start()
		f.wantSeen(recoveryTimeout, control.Online, rest, []*member{moved})
		f.wantSeen(recoveryTimeout, control.Online, []*member{moved}, rest)
		d.write("photos", map[string]string{"one": "changed"})
		time.Sleep(2 * time.Minute)
		moved.wantReplicaOf(d, "photos")
		for _, m := range rest {
			if got := m.applianceDetails(moved).Address; got != "10.0.9.77" {
				t.Errorf("%s shows nas-c at %s", m.name, got)
			}
		}
	})
}

// applianceDetails returns the details that m reports for other.
func (m *member) applianceDetails(other *member) control.Appliance {
	m.t.Helper()
	shown, err := m.ShowAppliance(m.ctx(), control.ApplianceRequest{Appliance: other.name})
	if err != nil {
		m.t.Fatal(err)
	}
	return shown
}

func TestAddress_MovedAppliancesReconnectThroughUnmovedPeer(t *testing.T) {
	withMesh(t, 4, func(f *cluster) {
		moved := f.nodes[1:]
		for _, m := range moved {
			m.halt()
		}
		for i, m := range moved {
			m.conn = f.newSocket(9, 1+i)
			m.start()
		}
		f.wantSeen(recoveryTimeout, control.Online, f.nodes, f.nodes)
	})
}

// blockOutbound prevents m from dialling out. It drops m's packets to any peer that has not sent to m
// in the last minute.
func (f *cluster) blockOutbound(m *member) {
	f.dropPackets(gate(m.gets, m.sent, m.remoteAddr))
}

// behindNAT lets m only dial out. It drops packets from any peer that m has not sent to in the last
// minute.
func (f *cluster) behindNAT(m *member) {
	f.dropPackets(gate(m.sent, m.gets, m.remoteAddr))
}

// remoteAddr returns the remote address of a packet that m sends or receives.
func (m *member) remoteAddr(p simnet.Packet) string {
	if m.gets(p) {
		return p.From.String()
	}
	return p.To.String()
}

// gate returns a drop filter that acts like a stateful firewall. It drops packets matching held unless a
// packet matching opening had the same remote address in the last minute.
func gate(opening, held func(simnet.Packet) bool, far func(simnet.Packet) string) func(simnet.Packet) bool {
	var mu sync.Mutex
	opened := map[string]time.Time{}
	return func(p simnet.Packet) bool {
		mu.Lock()
		defer mu.Unlock()
		if opening(p) {
			opened[far(p)] = time.Now()
		}
		at, ok := opened[far(p)]
		return held(p) && (!ok || time.Since(at) > time.Minute)
	}
}

func TestAddress_ManualAddressReachesPeerWithWrongAnnouncement(t *testing.T) {
	withCluster(t, 3, func(f *cluster) {
		t := f.t
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		b.halt()
		b.listen = "10.0.200.200:7945" // a private address behind a router
		b.start()
		a.admit(b)
		f.blockOutbound(b)
		a.admit(c)
		f.wantMembers(2*time.Second, []*member{a, c}, a, b, c)
		time.Sleep(recoveryTimeout)
		_, err := c.Ping(c.ctx(), control.ApplianceRequest{Appliance: "nas-b"})
		wantCode(t, err, control.CodePeerUnreachable)
		added, err := c.ChangeAddress(c.ctx(), control.ChangeAddress{Appliance: "nas-b", Address: "10.0.0.2"})
		if err != nil || added.Addresses[0].Address != "10.0.0.2:7945" || added.Addresses[0].From != control.AddressAdded {
			t.Errorf("added: %+v, %v", added, err)
		}
		if _, err := c.Ping(c.ctx(), control.ApplianceRequest{Appliance: "nas-b"}); err != nil {
			t.Errorf("ping after adding the address: %v", err)
		}
		f.wantSeen(10*time.Second, control.Online, []*member{c}, []*member{b})
		if got := c.applianceDetails(b).Addresses; len(got) < 2 ||
			!slices.ContainsFunc(got, func(a control.Address) bool { return a.Address == "10.0.200.200:7945" }) {
			t.Errorf("addresses of nas-b: %+v", got)
		}
		_, err = c.ChangeAddress(c.ctx(), control.ChangeAddress{Appliance: "nas-b", Address: "10.0.0.2", Remove: true})
		if err != nil {
			t.Error(err)
		}
		_, err = c.ChangeAddress(c.ctx(), control.ChangeAddress{Appliance: "nas-b", Address: "10.0.0.2", Remove: true})
		wantCode(t, err, control.CodeAddressNotFound)
	})
}

// The moved appliance can announce its new address only through a third member.
func TestPing_TriesAddressesLearnedInFlight(t *testing.T) {
	withMesh(t, 3, func(f *cluster) {
		moved, c := f.nodes[1], f.nodes[2]
		moved.halt()
		moved.conn = f.newSocket(9, 77)
		unasked := gate(moved.gets, moved.sent, moved.remoteAddr)
		f.dropPackets(func(p simnet.Packet) bool { return unasked(p) && c.gets(p) })
		pinged := make(chan error, 1)
		go func() {
			_, err := c.Ping(c.ctx(), control.ApplianceRequest{Appliance: "nas-b"})
			pinged <- err
		}()
		time.Sleep(time.Second)
		moved.start()
		if err := <-pinged; err != nil {
			f.t.Error(err)
		}
	})
}

// No peer can dial nas-b, so nas-b must open every connection.
func TestNAT_ApplianceSendsAndReceives(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 3, func(f *cluster) {
		t := f.t
		a, b := f.nodes[0], f.nodes[1]
		allow(t, a, control.AllowPool{Appliance: "nas-b"})
		allow(t, b, control.AllowPool{})
		a.newShare("photos", map[string]string{"one": "1"})
		b.newShare("films", map[string]string{"one": "1"})
		f.behindNAT(b)
		time.Sleep(recoveryTimeout)
		a.add("photos", b, 60)
		b.add("films", a, 60)
		time.Sleep(5 * time.Second)
		b.wantReplicaOf(a, "photos")
		a.wantReplicaOf(b, "films")
		for _, m := range []*member{a, b} {
			m.restart()
			f.wantSeen(recoveryTimeout, control.Online, f.nodes, f.nodes)
			a.write("photos", map[string]string{"one": m.name})
			b.write("films", map[string]string{"one": m.name})
			time.Sleep(2 * time.Minute)
			b.wantReplicaOf(a, "photos")
			a.wantReplicaOf(b, "films")
		}
	})
}
