package mesh

import (
	"context"
	"net"
	"net/netip"
	"slices"

	"btrmesh/certs"
	"btrmesh/mesh/cluster/discover"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// description returns the details that this appliance publishes to the mesh.
func (n *Node) description() certs.Description {
	p := wire.Protocol()
	return certs.Description{
		Name: n.name(), Addresses: n.gateways.Announce(n.peers.ListenAddresses()), Version: n.cfg.Version,
		ProtocolMin: uint16(p.Min), ProtocolMax: uint16(p.Max), Instance: n.instance,
	}
}

// Redeem implements stream.Handler.
func (n *Node) Redeem(ctx context.Context, r wire.JoinRequest) (wire.JoinAnswer, error) {
	return n.members.Redeem(ctx, r)
}

// Receive implements stream.Handler.
func (n *Node) Receive(ctx context.Context, in *stream.Inbound) { n.services.Target.Receive(ctx, in) }

// Packet implements stream.Handler.
func (n *Node) Packet(peer certs.ID, from netip.AddrPort, b []byte) {
	n.peers.Gossip.Packet(peer, from, b)
}

// Gossip implements stream.Handler.
func (n *Node) Gossip(ctx context.Context, peer certs.ID, conn net.Conn) {
	n.peers.Gossip.Stream(ctx, peer, conn)
}

// Answer implements stream.Handler.
func (n *Node) Answer(ctx context.Context, peer certs.ID, q wire.Query) (wire.Answer, error) {
	return n.api.Answer(ctx, peer, q)
}

// TellDigests implements stream.Handler.
func (n *Node) TellDigests(ctx context.Context, peer certs.ID, q wire.DigestQuery, send func(wire.Digests) error) error {
	return n.services.Verify.TellDigests(ctx, peer, q, send)
}

// Confirm implements stream.Handler.
func (n *Node) Confirm(ctx context.Context, joiner certs.ID, consent []byte) error {
	return n.members.Confirm(ctx, joiner, consent)
}

// serveOwner passes a call to a service that is built after the endpoint.
func (n *Node) serveOwner(ctx context.Context, peer certs.ID, conn net.Conn) {
	n.services.Owner.Serve(ctx, peer, conn)
}

// guests implements stream.Guests with a service that is built after the endpoint.
type guests struct{ node *Node }

func (g guests) IsHosting() bool { return g.node.services.Hosting.IsHosting() }

func (g guests) ServeGuest(ctx context.Context, key certs.ID, conn net.Conn) {
	g.node.services.Hosting.ServeGuest(ctx, key, conn)
}

// membersChanged broadcasts new membership records and updates connections to match them.
func (n *Node) membersChanged(c membership.Change) {
	n.peers.Gossip.Broadcast(c.New) // before closing any connection
	for id, m := range c.Before.Members {
		if !c.After.Has(id) && c.After.Mesh == c.Before.Mesh {
			n.expel(id, m.Name, c.After.WhyOut(id))
		}
	}
	for id, m := range c.After.Members {
		before, was := c.Before.Members[id]
		if !was && id != n.me {
			n.log.Info("appliance is a member", "peer", m.Name, "id", id.Short())
		}
		restarted := before.Description.Instance != m.Description.Instance
		moved := !slices.Equal(before.Description.Addresses, m.Description.Addresses)
		if restarted || moved {
			n.net.Redial(id)
		}
	}
	n.peers.Gossip.Wake()
	n.gateways.Refresh()
	n.wakeUp()
}

// expel cancels all runs with a removed appliance and disconnects from it.
func (n *Node) expel(id certs.ID, name, why string) {
	event.ApplianceExpelled(name, id.Short(), why).Publish(n.log)
	if id == n.me {
		return // the peers close the connections
	}
	stopped := n.runs.CancelWhere(func(r state.Run) bool { return r.Peer == id }, runs.ErrRemoved)
	n.net.Disconnect(id, wire.CodeRemoved, why)
	n.peers.Forget(id)
	n.api.Memory.Forget(id)
	n.services.Target.ForgetSource(id)
	if stopped > 0 {
		n.log.Info("runs stopped", "peer", name, "runs", stopped)
	}
}

// announce advertises this appliance on the local network if discovery is enabled.
func (n *Node) announce(ctx context.Context) error {
	if n.cfg.Discover {
		discover.Announce(ctx, n.presence, n.log)
	}
	return nil
}

// presence returns the details advertised over mDNS. Any host on the local network can read them.
func (n *Node) presence() discover.Presence {
	p := discover.Presence{ID: n.me, Name: n.name(), Port: int(n.peers.Port)}
	if mesh := n.members.Snapshot().Mesh; !mesh.IsZero() {
		p.Mesh = mesh.Short()
	}
	return p
}
