package mesh

import (
	"context"
	"fmt"
	"net"
	"sync"

	"golang.org/x/sync/errgroup"

	"btrmesh/certs"
	"btrmesh/mesh/replication/source"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// offer starts a run's session with its target, which may be another pool of this appliance. On success
// the caller must close the session and then leave.
func (n *Node) offer(ctx context.Context, target certs.ID, o wire.Offer) (*stream.Outbound, wire.Have, source.Leave, error) {
	if target != n.me {
		out, have, err := n.net.Offer(ctx, target, o)
		return out, have, func(context.Context) {}, err
	}
	if err := n.services.Recovery.InheritReplica(ctx, o.Pool, o.Share); err != nil {
		return nil, wire.Have{}, nil, err
	}
	received := make(chan struct{})
	from, cleanup, err := n.loopback(ctx, localTarget{Node: n, done: sync.OnceFunc(func() { close(received) })})
	if err != nil {
		return nil, wire.Have{}, nil, fmt.Errorf("reach another pool of this appliance: %w", err)
	}
	out, have, err := from.Offer(ctx, target, o)
	if err != nil {
		cleanup()
		return nil, have, nil, err
	}
	leave := func(ctx context.Context) {
		select {
		case <-received: // the target prunes after its last message, and stops if the connection closes
		case <-ctx.Done():
		}
		cleanup()
	}
	return out, have, leave, nil
}

// localTarget receives a run from this appliance and then calls done.
type localTarget struct {
	*Node
	done func()
}

func (t localTarget) Receive(ctx context.Context, in *stream.Inbound) {
	defer t.done()
	t.Node.Receive(ctx, in)
}

// loopback connects this appliance to itself for one run. It uses a private pair of endpoints because
// the main endpoint treats a peer with its own ID as a cloned key. cleanup closes the connection.
func (n *Node) loopback(ctx context.Context, handler stream.Handler) (from *stream.Endpoint, cleanup func(), err error) {
	var ends [2]*stream.Endpoint
	var conns [2]net.PacketConn
	ctx, cancel := context.WithCancel(ctx)
	var g errgroup.Group
	cleanup = func() {
		cancel()
		if err := g.Wait(); err != nil {
			n.log.Warn("loopback connection failed", "err", err)
		}
		for _, c := range conns {
			if c != nil {
				_ = c.Close() // the endpoints have stopped
			}
		}
	}
	for i := range ends {
		if conns[i], err = n.host.Loopback(ctx); err == nil {
			ends[i], err = stream.Listen(stream.Config{
				Identity: n.host.Identity, Conn: conns[i], Name: n.name, Version: n.cfg.Version, Instance: n.instance,
				Handler: handler, Log: n.log,
				Records: n.members, Pairing: func() bool { return false },
				Member:    func(id certs.ID) bool { return id == n.me },
				Addresses: func(certs.ID) []string { return []string{conns[1].LocalAddr().String()} },
			})
		}
		if err != nil {
			cleanup()
			return nil, nil, err
		}
		g.Go(func() error { return ends[i].Run(ctx) })
	}
	return ends[0], cleanup, nil
}

// localSocket opens a UDP socket on the loopback interface.
func localSocket(ctx context.Context) (net.PacketConn, error) {
	return new(net.ListenConfig).ListenPacket(ctx, "udp", "127.0.0.1:0")
}
