package lab

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
)

// Internet is a lab in which a router joins the networks of homes and servers. Like the real one, it lies between any
// two home routers.
type Internet struct {
	*Lab
	Core     *Appliance // only its namespace exists
	networks int
}

// RouterKind describes the router of a home.
type RouterKind struct {
	RandomPorts  bool // each destination gets another port
	AcceptsEarly bool // it accepts unsolicited packets for itself, which reserves their port
	BlocksUDP    bool
	IsDouble     bool // the provider adds a NAT of its own
}

func NewInternet(tb testing.TB) *Internet {
	tb.Helper()
	n := &Internet{Lab: &Lab{T: tb, tag: nextTag()}}
	n.Core = n.addRouter("internet")
	return n
}

func (n *Internet) addRouter(name string) *Appliance {
	n.T.Helper()
	router := &Appliance{T: n.T, Name: name, Namespace: n.Namespace(name)}
	if out, err := router.Inside("sysctl", "-q", "-w", "net.ipv4.ip_forward=1").CombinedOutput(); err != nil {
		n.T.Fatalf("forward: %v\n%s", err, out)
	}
	return router
}

// attach connects eth0 of host to a router, and gives them the addresses 10 and 1 of a /24 network.
func (n *Internet) attach(host, router *Appliance, network string) {
	n.T.Helper()
	n.networks++
	port := fmt.Sprint("port", n.networks)
	host.Addr = network + ".10"
	MustRun(n.T, "ip", "-n", router.Namespace, "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", host.Namespace)
	MustRun(n.T, "ip", "-n", router.Namespace, "addr", "add", network+".1/24", "dev", port)
	MustRun(n.T, "ip", "-n", router.Namespace, "link", "set", port, "up")
	MustRun(n.T, "ip", "-n", host.Namespace, "addr", "add", host.Addr+"/24", "dev", "eth0")
	MustRun(n.T, "ip", "-n", host.Namespace, "link", "set", "eth0", "up")
	MustRun(n.T, "ip", "-n", host.Namespace, "route", "add", "default", "via", network+".1")
}

// publicNetwork returns an unused network in the range for benchmarks (RFC 2544).
func (n *Internet) publicNetwork() string { return fmt.Sprint("198.18.", n.networks) }

func (n *Internet) NewAppliance(name string) *Appliance {
	n.T.Helper()
	a := n.Prepare(name, "", PoolSize)
	a.Namespace = n.Namespace(name)
	a.Listen = ":7945"
	n.Nodes = append(n.Nodes, a)
	return a
}

// AddServer adds an appliance with a public address. It is not started.
func (n *Internet) AddServer(name string) *Appliance {
	n.T.Helper()
	a := n.NewAppliance(name)
	n.attach(a, n.Core, n.publicNetwork())
	return a
}

// AddHome starts an appliance behind NAT, and also returns its router. All homes use the same private address.
func (n *Internet) AddHome(name string, kind RouterKind) (a, router *Appliance) {
	n.T.Helper()
	router = n.addRouter(name + "-router")
	router.Rules(kind.rules())
	if kind.IsDouble {
		provider := n.addRouter(name + "-provider")
		provider.Rules(RouterKind{}.rules())
		n.attach(provider, n.Core, n.publicNetwork())
		n.attach(router, provider, "100.64.0")
	} else {
		n.attach(router, n.Core, n.publicNetwork())
	}
	a = n.NewAppliance(name)
	n.attach(a, router, "192.168.1")
	a.Start()
	return a, router
}

func (k RouterKind) rules() string {
	translate, input, forward := "masquerade", `iifname "eth0" ct state new drop;`, `iifname "eth0" ct state new drop;`
	if k.RandomPorts {
		translate += " random"
	}
	if k.AcceptsEarly {
		input = ""
	}
	if k.BlocksUDP {
		forward += " meta l4proto udp drop;"
	}
	return fmt.Sprintf(`table ip router {
chain out { type nat hook postrouting priority 100; oifname "eth0" %s; }
chain in { type filter hook input priority 0; %s }
chain through { type filter hook forward priority 0; %s }
}`, translate, input, forward)
}

// AddGateway starts a gateway that is a member of no mesh.
func (n *Internet) AddGateway(options ...string) *Appliance {
	n.T.Helper()
	server := n.AddServer("server")
	server.Start()
	server.Must(append([]string{"gateway", "on"}, options...)...)
	return server
}

var InviteCode = regexp.MustCompile(`b[mgv]1-[\w-]+`)

func (a *Appliance) UseGateway(gateway *Appliance) {
	a.T.Helper()
	a.Must("gateway", "use", InviteCode.FindString(gateway.Must("gateway", "invite")), "--at", gateway.Addr)
}

// PairThrough registers two appliances with a gateway and pairs them. a may then write into b's pool.
func PairThrough(gateway, a, b *Appliance) {
	a.T.Helper()
	a.UseGateway(gateway)
	b.UseGateway(gateway)
	invite := a.Must("pair", "invite", "--no-wait")
	if !strings.Contains(invite, "--at "+gateway.Addr) {
		a.T.Errorf("the invite does not name the gateway:\n%s", invite)
	}
	b.Must("pair", "join", InviteCode.FindString(invite), "--at", gateway.Addr, "--receive-into", "tank")
}

// WaitForPath waits until two appliances are connected on a control.PathDirect or a control.PathGateway.
func (l *Lab) WaitForPath(path string, a, b *Appliance) {
	l.T.Helper()
	l.WaitFor("the path is "+path, func() string {
		for _, ends := range [][2]*Appliance{{a, b}, {b, a}} {
			pong, err := control.Call(l.T.Context(), ends[0].Client, control.RoutePing, control.ApplianceRequest{Appliance: ends[1].Name})
			if err != nil || pong.Value.Path != path {
				return fmt.Sprintf("%s: %+v, %v", ends[0].Name, pong.Value, err)
			}
		}
		return ""
	})
}

// Carried returns the bytes that a gateway has forwarded since its start.
func (a *Appliance) Carried() (bytes int64) {
	a.T.Helper()
	for _, client := range JSONOf[control.Gateways](a.T, a.Must("gateway", "status", "--json")).Clients {
		bytes += client.CarriedBytes
	}
	return bytes
}
