package meshtest

import (
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

// Homes is a cluster in which two appliances are behind NAT and a server is not. Nothing is paired.
type Homes struct {
	*Cluster
	A, B, Server *Member
	IsStrict     atomic.Bool // the routers give each destination another port, so punching fails
}

// WithHomes starts the three, and any further members, which are reachable like the server.
func WithHomes(t *testing.T, n int, test func(*Homes)) {
	t.Helper()
	WithUncheckedCluster(t, n, func(f *Cluster) {
		h := &Homes{Cluster: f, A: f.Nodes[0], B: f.Nodes[1], Server: f.Nodes[2]}
		h.Hide(h.A, h.B)
		test(h)
	})
}

func (m *Member) Host() netip.Addr { return netip.MustParseAddrPort(m.Addr()).Addr() }

// Hide gives all members TCP, and puts each of the hidden ones behind a router of its own. Its socket's address is then
// that of the router, and it announces a private one.
func (h *Homes) Hide(hidden ...*Member) {
	var routers []func(simnet.Packet) bool
	for i, m := range hidden {
		m.Listen = fmt.Sprintf("192.168.%d.10:%d", i, peers.DefaultPort)
		routers = append(routers, Gate(m.Sent, m.Gets, m.RemoteAddr))
	}
	h.DropPackets(func(p simnet.Packet) (isDropped bool) {
		for _, drops := range routers {
			isDropped = drops(p) || isDropped
		}
		fromHidden := slices.ContainsFunc(hidden, func(m *Member) bool { return m.Sent(p) })
		toHidden := slices.ContainsFunc(hidden, func(m *Member) bool { return m.Gets(p) })
		return isDropped || fromHidden && toHidden && h.IsStrict.Load()
	})
	h.TCP.Drop(func(_, to netip.Addr) bool {
		return slices.ContainsFunc(hidden, func(m *Member) bool { return m.Host() == to })
	})
	for _, m := range h.Nodes {
		m.hasTCP = true
		m.Restart()
	}
}

func (m *Member) MustSwitchGateway(on bool) {
	m.T.Helper()
	_, err := m.SwitchGateway(m.Ctx(), control.SwitchGateway{On: on})
	m.Check(err)
}

// MustUseGateway registers m with a gateway that is not a member.
func (m *Member) MustUseGateway(gateway *Member) {
	m.T.Helper()
	invite, err := gateway.InviteToGateway(gateway.Ctx(), control.InviteToGateway{Name: m.Name})
	m.Check(err)
	_, err = m.UseGateway(m.Ctx(), control.UseGateway{Code: invite.Code, Address: gateway.Addr()})
	m.Check(err)
}

// PairThroughRentedServer pairs a and b, who both use the server without it being a member.
func (h *Homes) PairThroughRentedServer() {
	h.T.Helper()
	h.Server.MustSwitchGateway(true)
	h.A.MustUseGateway(h.Server)
	h.B.MustUseGateway(h.Server)
	code, _ := h.A.NewInvite(control.CreateInvite{})
	time.Sleep(time.Second)
	_, err := h.B.JoinVia(code, h.Server)
	h.B.Check(err)
	h.B.Grant(h.A)
}

// WantPath waits until a and b show each other as "direct", "via NAME", or in a state other than online.
func (h *Homes) WantPath(timeout time.Duration, want string) {
	h.T.Helper()
	pathOf := func(from, to *Member) string {
		all, err := from.Appliances(from.Ctx(), control.AppliancesRequest{})
		from.Check(err)
		i := slices.IndexFunc(all, func(a control.Appliance) bool { return a.Name == to.Name })
		switch {
		case i < 0:
			return "unknown"
		case all[i].State != control.Online:
			return all[i].State
		case !from.Peers.Connected(to.Me):
			return "connecting"
		}
		return say.Path(all[i].Path, all[i].Via)
	}
	for end := time.Now().Add(timeout); pathOf(h.A, h.B) != want || pathOf(h.B, h.A) != want; time.Sleep(time.Second) {
		if time.Now().After(end) {
			h.T.Fatalf("after %s the paths are %q and %q, want %q", timeout, pathOf(h.A, h.B), pathOf(h.B, h.A), want)
		}
	}
}

// Carried returns the bytes that the server has carried since its start.
func (h *Homes) Carried() (bytes int64) {
	status, err := h.Server.API.Gateways(h.Server.Ctx(), control.None{})
	h.Server.Check(err)
	for _, c := range status.Clients {
		bytes += c.CarriedBytes
	}
	return bytes
}
