package mesh

import (
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/mesh/control"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/say"
)

// homes is a cluster in which two appliances are behind NAT and a server is not. Nothing is paired.
type homes struct {
	*cluster
	a, b, server *member
	isStrict     atomic.Bool // the routers give each destination another port, so punching fails
}

// withHomes starts the three, and any further members, which are reachable like the server.
func withHomes(t *testing.T, n int, test func(*homes)) {
	t.Helper()
	withUncheckedCluster(t, n, func(f *cluster) {
		h := &homes{cluster: f, a: f.nodes[0], b: f.nodes[1], server: f.nodes[2]}
		h.hide(h.a, h.b)
		test(h)
	})
}

func (m *member) host() netip.Addr { return netip.MustParseAddrPort(m.address()).Addr() }

// hide gives all members TCP, and puts each of the hidden ones behind a router of its own. Its socket's address is then
// that of the router, and it announces a private one.
func (h *homes) hide(hidden ...*member) {
	var routers []func(simnet.Packet) bool
	for i, m := range hidden {
		m.listen = fmt.Sprintf("192.168.%d.10:%d", i, peers.DefaultPort)
		routers = append(routers, gate(m.sent, m.gets, m.remoteAddr))
	}
	h.dropPackets(func(p simnet.Packet) (isDropped bool) {
		for _, drops := range routers {
			isDropped = drops(p) || isDropped
		}
		fromHidden := slices.ContainsFunc(hidden, func(m *member) bool { return m.sent(p) })
		toHidden := slices.ContainsFunc(hidden, func(m *member) bool { return m.gets(p) })
		return isDropped || fromHidden && toHidden && h.isStrict.Load()
	})
	h.tcp.Drop(func(_, to netip.Addr) bool {
		return slices.ContainsFunc(hidden, func(m *member) bool { return m.host() == to })
	})
	for _, m := range h.nodes {
		m.hasTCP = true
		m.restart()
	}
}

func (m *member) switchGateway(on bool) {
	m.t.Helper()
	_, err := m.SwitchGateway(m.ctx(), control.SwitchGateway{On: on})
	m.check(err)
}

// useGateway registers m with a gateway that is not a member.
func (m *member) useGateway(gateway *member) {
	m.t.Helper()
	invite, err := gateway.InviteToGateway(gateway.ctx(), control.InviteToGateway{Name: m.name})
	m.check(err)
	_, err = m.UseGateway(m.ctx(), control.UseGateway{Code: invite.Code, Address: gateway.address()})
	m.check(err)
}

// pairThroughRentedServer pairs a and b, who both use the server without it being a member.
func (h *homes) pairThroughRentedServer() {
	h.t.Helper()
	h.server.switchGateway(true)
	h.a.useGateway(h.server)
	h.b.useGateway(h.server)
	code, _ := h.a.newInvite(control.CreateInvite{})
	time.Sleep(time.Second)
	_, err := h.b.joinVia(code, h.server)
	h.b.check(err)
	h.b.grant(h.a)
}

// wantPath waits until a and b show each other as "direct", "via NAME", or in a state other than online.
func (h *homes) wantPath(timeout time.Duration, want string) {
	h.t.Helper()
	pathOf := func(from, to *member) string {
		all, err := from.Appliances(from.ctx(), control.AppliancesRequest{})
		from.check(err)
		i := slices.IndexFunc(all, func(a control.Appliance) bool { return a.Name == to.name })
		switch {
		case i < 0:
			return "unknown"
		case all[i].State != control.Online:
			return all[i].State
		case !from.peers.Connected(to.me):
			return "connecting"
		}
		return say.Path(all[i].Path, all[i].Via)
	}
	for end := time.Now().Add(timeout); pathOf(h.a, h.b) != want || pathOf(h.b, h.a) != want; time.Sleep(time.Second) {
		if time.Now().After(end) {
			h.t.Fatalf("after %s the paths are %q and %q, want %q", timeout, pathOf(h.a, h.b), pathOf(h.b, h.a), want)
		}
	}
}

// carried returns the bytes that the server has carried since its start.
func (h *homes) carried() (bytes int64) {
	status, err := h.server.API.Gateways(h.server.ctx(), control.None{})
	h.server.check(err)
	for _, c := range status.Clients {
		bytes += c.CarriedBytes
	}
	return bytes
}
